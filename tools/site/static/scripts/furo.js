// Replaces the theme's script, which Debian ships as a module that a page cannot load. The theme works without it.

// A search result's excerpt is fetched from its page, which browsers forbid for local files.
DOCUMENTATION_OPTIONS.SHOW_SEARCH_SUMMARY = location.protocol !== "file:";
