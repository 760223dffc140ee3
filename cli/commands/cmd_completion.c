// SPDX-License-Identifier: Apache-2.0
/* orlop completion: small shell scripts that call `orlop completion words` for the candidates. */
#include <stdio.h>

#include "cli/core/args.h"
#include "complete.h"
#include "man.h"

static const struct usage usage = {
    .line = "completion bash|zsh|fish|man [DIR]",
    .summary = "Print a shell completion script, which also completes service and app names:\n"
               "'source <(orlop completion bash)'. 'man' writes the man pages to DIR.",
    .min = 1,
    .max = -1,
    .stop_at_operand = true,
};

static const char bash[] = "_orlop() {\n"
                           "    local line\n"
                           "    COMPREPLY=()\n"
                           "    while IFS= read -r line; do\n"
                           "        case $line in\n"
                           "        :files) compopt -o default ;;\n"
                           "        *) COMPREPLY+=(\"${line%%$'\\t'*}\") ;;\n"
                           "        esac\n"
                           "    done < <(\"${COMP_WORDS[0]}\" completion words "
                           "\"${COMP_WORDS[@]:1:COMP_CWORD}\" 2>/dev/null)\n"
                           "}\n"
                           "complete -F _orlop orlop\n";

static const char zsh[] =
    "#compdef orlop\n"
    "_orlop() {\n"
    "    local line files=0\n"
    "    local -a found\n"
    "    while IFS= read -r line; do\n"
    "        case $line in\n"
    "        :files) files=1 ;;\n"
    "        *$'\\t'*) found+=(\"${${line%%$'\\t'*}//:/\\\\:}:${line#*$'\\t'}\") ;;\n"
    "        *) found+=(\"${line//:/\\\\:}\") ;;\n"
    "        esac\n"
    "    done < <(\"${words[1]}\" completion words \"${(@)words[2,CURRENT]}\" 2>/dev/null)\n"
    "    (( $#found )) && _describe orlop found\n"
    "    (( files )) && _files\n"
    "}\n"
    "if [ \"$funcstack[1]\" = _orlop ]; then _orlop \"$@\"; else compdef _orlop orlop; fi\n";

static const char fish[] =
    "function __orlop_complete\n"
    "    set -l words (commandline -opc) (commandline -ct | string collect --allow-empty)\n"
    "    for line in ($words[1] completion words $words[2..-1] 2>/dev/null)\n"
    "        if test \"$line\" = :files\n"
    "            __fish_complete_path (commandline -ct)\n"
    "        else\n"
    "            echo $line\n"
    "        end\n"
    "    end\n"
    "end\n"
    "complete -c orlop -f -a '(__orlop_complete)'\n";

static int print_completion_candidates(struct cli *cli, const struct args *a) {
    struct completions found = {0};
    complete(cli, a->n - 1, a->operands + 1, &found);
    for (size_t i = 0; i < found.list.n; i++) puts(found.list.v[i]);
    if (found.files) puts(":files");
    strv_fini(&found.list);
    return 0;
}

static int run_completion_subcommand(struct cli *cli, const struct args *a) {
    const char *what = a->operands[0];
    if (str_eq(what, "words")) return print_completion_candidates(cli, a);
    if (str_eq(what, "man") && a->n == 2) return man_write(cli, a->operands[1]);
    if (str_eq(what, "man")) return args_error(&usage, "'man' requires an output directory");
    if (a->n > 1) return args_error(&usage, "unexpected argument '%s'", a->operands[1]);
    const char *script = str_eq(what, "bash")   ? bash
                         : str_eq(what, "zsh")  ? zsh
                         : str_eq(what, "fish") ? fish
                                                : NULL;
    if (!script) return args_error(&usage, "unsupported shell '%s'", what);
    fputs(script, stdout);
    return 0;
}

int cmd_completion(struct cli *cli, int argc, char **argv) {
    auto_args struct args args = {0};
    static const struct opt none[] = {{0}};
    int r = args_parse(cli, &usage, none, false, argc, argv, &args);
    if (r) return args_exit(r);
    return run_completion_subcommand(cli, &args);
}
