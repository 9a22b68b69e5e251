"""Sphinx's settings for tools/site/build."""

project = "moat"
extensions = ["myst_parser"]
myst_heading_anchors = 6  # as on GitHub
smartquotes = False  # would turn "--flag" into a dash
highlight_language = "text"
suppress_warnings = ["misc.highlighting_failure"]  # examples may be excerpts

html_theme = "furo"
html_theme_options = {"top_of_page_button": None}
html_static_path = ["static"]
html_css_files = ["moat.css"]
html_copy_source = False
html_show_copyright = False
html_show_sphinx = False
html_use_index = False
