# Sourced after cluster.sh: runs the examples of a page of the manual, in order and as they stand.
#
#   page_run FILE [FOLDER]     without one in a new, empty folder
#
# What it takes from the page:
#   ```yaml or ```dockerfile     a file; its first line is "# NAME"
#   ```console                   "$ COMMAND" here, "m2$ COMMAND" on machine 2. It must succeed, or end as "# exit code N" says.
#                                The lines below it, if any, are all that it prints, but for blanks, times, ids and who leads:
#       ...                      any lines; within a line, any text
#       <token>, <admin-token>   any word; later commands get it in that place
#   <!-- test: COMMAND -->       what the reader does by other means, as switching a machine off: a function of the test.
#                                When it returns 77, the rest of the page is left out.
# A command that only looks, or has "# a moment later", is asked until it says what is shown. PAGE_SHOW=1 prints what each one has said.
# page_shell=FUNCTION runs the commands instead of page_type.
# shellcheck shell=bash
declare -A page_words
page_looks='^(curl|docker ps|orlop (ps|status|why|logs|(node|app|tenant) ls|job history))( |$)|# a moment later'

squeeze() { sed -E 's/[[:space:]]+/ /g; s/^ //; s/ $//; /^$/d'; }

# The lines that a page shows, as one regular expression. Each "..." line, each <token> and each leader or follower is a group.
page_pattern() {
    squeeze | sed -E '
        s/\.\.\./\x01/g
        s/(\b[0-9.]+ ?(ms|s|seconds?|minutes?)|Less than a second)\b/\x02/g
        s/\b[0-9a-f]{12,}\b/\x03/g
        s/[][\\.*+?^$(){}|]/\\&/g
        s/ (leader|follower) / (leader|follower) /g
        s/<[a-z-]*token>/([^ \n]+)/g
        s/\x02/[0-9A-Z][0-9a-z. ]*/g; s/\x03/[0-9a-f]+/g
        s/$/\n/; s/^\x01\n$/(.*\n)?/; s/\x01/[^\n]*/g
        s/$/\x04/' | sed -z 's/\x04\n//g; s/$/$/'
}

# page_type MACHINE COMMAND: as in a shell that stays: its folder and its PATH are those of the next one. Each machine has a home.
page_type() {
    local there=()
    [ -z "$1" ] || there=(on "$1")
    mkdir -p "$test_dir/home$1"
    # shellcheck disable=SC2016
    "${there[@]}" env -C "$page_folder" HOME="$test_dir/home$1" PATH="$page_path" bash -o pipefail -c \
        'eval "$1"; code=$?; printf "%s\n" "$PWD" "$PATH" >"$2"; exit $code' - "$2" "$test_dir/page.shell" </dev/null >"$test_dir/page.out" 2>&1
    page_code=$?
    { read -r page_folder && read -r page_path; } <"$test_dir/page.shell"
}

# page_says MACHINE COMMAND CODE PATTERN
page_says() {
    "${page_shell:-page_type}" "$1" "$2"
    sed -i '/^orlop: warning: .* has no WireGuard/d' "$test_dir/page.out" # pages assume a distribution's kernel
    [ "$page_code" = "$3" ] && [[ -z $4 || $(squeeze <"$test_dir/page.out")$'\n' =~ ^$4 ]]
}

# page_command WHERE MACHINE COMMAND SHOWN
page_command() {
    local command=$3 code=0 pattern='' ask=() name group=0
    for name in "${!page_words[@]}"; do command=${command//"$name"/${page_words[$name]}}; done
    [[ ! $command =~ '# exit code '([0-9]+) ]] || code=${BASH_REMATCH[1]}
    [[ ! $command =~ $page_looks ]] || ask=(wait_until 60)
    [ -z "$4" ] || pattern=$(page_pattern <<<"$4")
    "${ask[@]}" page_says "$2" "$command" "$code" "$pattern" ||
        fail "$(printf '%s\n' "$1: $command" "-- the page has exit code $code, and" "$4-- it has ended with $page_code, and said" && cat "$test_dir/page.out")"
    [ -z "${PAGE_SHOW-}" ] || { echo "\$ $command" && cat "$test_dir/page.out"; }
    [[ $4 == *'token>'* ]] || return 0
    local found=("${BASH_REMATCH[@]}")
    for name in $(grep -oE '^\.\.\.$| (leader|follower) |<[a-z-]*token>' <<<"$4"); do
        group=$((group + 1))
        [[ $name != *token* ]] || page_words[$name]=${found[group]}
    done
}

page_run() {
    local lines line n=0 block='' file='' typed=() shown=''
    mapfile -t lines <"$1"
    page_folder=${2:-$(mktemp -d "$test_dir/page-XXXXXX")} page_path=$PATH page_words=()
    for line in "${lines[@]}"; do
        n=$((n + 1))
        if [ ${#typed[@]} != 0 ] && [[ $line == '```' || $line =~ ^(m[0-9])?'$ ' ]]; then
            page_command "${typed[@]}" "$shown"
            typed=() shown=''
        fi
        case $block:$line in
        :'```'*) block=${line#'```'} file='' ;;
        *:'```') block='' ;;
        :'<!-- test: '*)
            line=${line#*: }
            ${line% -->} || { [ $? = 77 ] && skip_case "the rest of ${1##*/}: ${line% -->}" && return; } || fail "$1:$n: ${line% -->}"
            ;;
        console:'$ '*) typed=("$1:$n" '' "${line#* }") ;;
        console:m[0-9]'$ '*) typed=("$1:$n" "${line:1:1}" "${line#* }") ;;
        console:*) shown+=$line$'\n' ;;
        yaml:* | dockerfile:*)
            [ -n "$file" ] || { file=$page_folder/${line#'# '} && : >"$file"; }
            printf '%s\n' "$line" >>"$file"
            ;;
        esac
    done
}
