/* shell_quote - quotes words for a shell, in commands that a message tells people to type. */
#ifndef MOAT_CORE_TEXT_SHELL_QUOTE_H
#define MOAT_CORE_TEXT_SHELL_QUOTE_H

/* The word, quoted if necessary. The caller frees it. */
char *shell_word(const char *word);

#endif
