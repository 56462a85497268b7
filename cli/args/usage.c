#include "config.h" /* system extensions, before any header of the system */

#include "cli/args/usage.h"

#include "jobs/model/exit_code.h"

#include <stdio.h>
#include <string.h>

#define LINE_CHARS 100u
#define ITEM_INDENT 8

void trm_help_wrap(const char *first, int indent, const char *text)
{
    size_t column = strlen(first);
    fputs(first, stdout);
    for (bool begins = true; *text; begins = false) {
        size_t len = strcspn(text, " \t\n"), chars = 0;
        for (size_t i = 0; i < len; i++)
            chars += ((unsigned char)text[i] & 0xc0) != 0x80;
        if (!begins && column + 1 + chars > LINE_CHARS) {
            printf("\n%*s", indent, "");
            column = (size_t)indent;
        } else if (!begins) {
            putchar(' ');
            column++;
        }
        for (size_t i = 0; i < len; i++)
            putchar((unsigned char)text[i] < ' ' || text[i] == 0x7f ? '?' : text[i]);
        column += chars;
        text += len + (text[len] != 0);
    }
    putchar('\n');
}

void trm_help_item(const char *name, const char *text, bool brief)
{
    char first[ITEM_INDENT + 1];
    bool fits = strlen(name) < ITEM_INDENT - 2;
    if (brief) {
        const char *end = strstr(text, ". ");
        printf("  %-35s %.*s\n", name, (int)(end ? (size_t)(end - text) : strlen(text) - 1), text);
        return;
    }
    if (!fits)
        printf("  %s\n", name);
    snprintf(first, sizeof first, "  %-*s", ITEM_INDENT - 2, fits ? name : "");
    trm_help_wrap(first, ITEM_INDENT, text);
}

void trm_help_option(char letter, const char *name, const char *argument, const char *text, bool brief)
{
    char left[64], letters[] = {'-', letter, ',', ' ', 0};
    snprintf(left, sizeof left, "%s--%s%s%s", letter ? letters : "", name,
             argument && argument[0] != '[' ? " " : "", argument ? argument : "");
    trm_help_item(left, text, brief);
}

int trm_help_hint(const char *command)
{
    fprintf(stderr, "`trireme %s --help` shows how to use it.\n", command);
    return TRM_EXIT_USAGE;
}
