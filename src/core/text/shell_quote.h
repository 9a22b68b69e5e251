/* shell_quote - quotes words for the shell, for commands that messages suggest to the user. */
#ifndef MOAT_CORE_TEXT_SHELL_QUOTE_H
#define MOAT_CORE_TEXT_SHELL_QUOTE_H

/* Return the word, quoted if necessary. The caller frees the result. */
char *shell_word(const char *word);

#endif
