// SPDX-License-Identifier: Apache-2.0
/* cli/screen/page.h - a page of the manual, from Markdown to plain text.
 *
 * Role     knows as much Markdown as deploy/manual has: headings, paragraphs, flat lists, fenced code, tables,
 *          links, emphasis, comments of one line. The pages are ours and built in: nothing from outside comes here.
 * Thread   one.
 */
#ifndef ORLOP_CLI_PAGE_H
#define ORLOP_CLI_PAGE_H

#include <stdbool.h>
#include <stdio.h>

enum page_kind {
    PAGE_TITLE,
    PAGE_HEADING,
    PAGE_TEXT, /* a paragraph, in one line */
    PAGE_ITEM, /* LEAD is "-" or "1." */
    PAGE_CODE, /* a line, as it is */
    PAGE_HEAD, /* of a table; as a row */
    PAGE_ROW,  /* LEAD is the first cell, TEXT the others with " | " between them */
};

struct page_part {
    enum page_kind kind;
    bool apart; /* an empty line, or the start of code, is before it */
    const char *lead, *text;
};

/* EACH for every part, in order; a part is borrowed. A link to another page has become the command that shows that. */
void page_read(const char *markdown, void (*each)(void *ctx, const struct page_part *part),
               void *ctx);

void page_print(FILE *out, const char *markdown, size_t width);

/* LEAD, then TEXT from column INDENT on, in lines of WIDTH columns; below a LEAD that is too long for that. */
void page_wrap(FILE *out, const char *lead, size_t indent, const char *text, size_t width);

#endif
