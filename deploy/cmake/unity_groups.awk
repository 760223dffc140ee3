# Sorts C files into groups that can be compiled as one unit. unity_groups runs it.
#
# Input: the paths of all .c and .h files, one a line. Output: "GROUP PATH MACRO..." for each grouped file, with the macros that it defines.
# The files of a group lie below one second-level directory, and neither they nor their headers declare a name twice.
# A file is left out, and so compiled alone, if it
#   - defines a function that another file or a test also defines or wraps, because the linker cannot replace a call within one unit; or
#   - changes what a header means, with a macro before its #include, an #undef or a diagnostic pragma.
# Function bodies are skipped by their layout, which clang-format guarantees: each ends with a brace in the first column.

BEGIN { MAX_LINES = 6000 } # a larger unit saves little more, and is the last to finish

function declare(name) {
    if (path ~ /^tests\// || (path, name) in declared) return
    declared[path, name] = 1
    declarations[name]++
    names_of[path] = names_of[path] " " name
}

function define_external(name) {
    if (sub(/^__wrap_/, "", name)) definitions[name]++
    definitions[name]++
    external_names[path] = external_names[path] " " name
}

function end_declaration() { is_private = in_initializer = braces = parentheses = enum_depth = in_enum_head = 0; declarator = "" }

# Reads one token outside function bodies. `last` and `before_last` are the tokens before it.
function read_token(token,    after_name, after_tag) {
    after_name = last ~ /^[A-Za-z_]/ && last !~ /^(__attribute__|alignas|printf_like|static_assert|typeof|enum|struct|union)$/
    after_tag = after_name && before_last ~ /^(enum|struct|union)$/

    if (after_tag && (token == "{" || token == ":")) declare("tag:" last)
    if (enum_depth && !parentheses && (last == "{" || last == ",") && token ~ /^[A-Za-z_]/) declare(token)
    if (!braces && !in_initializer && after_name && !after_tag) {
        if (!parentheses && token ~ /^[[(=,;]$/) declarator = last
        if (parentheses == 1 && token == ")" && is_pointer_declarator) declarator = last
    }
    if (last == "(" && parentheses == 1) is_pointer_declarator = token == "*"

    if (token == "(" || token == "[") parentheses++
    else if (token == ")" || token == "]") parentheses--
    else if (token == "enum" && !parentheses) in_enum_head = 1
    else if (token == "static" || token == "typedef" || token == "constexpr") is_private = is_private || !parentheses
    else if (token == "{" && last == ")" && !braces && !in_initializer) in_body = 1
    else if (token == "{") {
        braces++
        if (in_enum_head && !in_initializer) enum_depth = braces
    } else if (token == "}" && braces-- == enum_depth) enum_depth = 0
    if (token ~ /^[{;=]$/) in_enum_head = 0

    if (!braces && !parentheses && (in_body || token ~ /^[=,;]$/)) {
        if (declarator != "" && (is_private || path ~ /\.h$/)) declare(declarator)
        else if (declarator != "" && (in_body || token == "=")) define_external(declarator)
        declarator = ""
        in_initializer = token == "="
        if (in_body || token == ";") end_declaration()
    }
    before_last = last
    last = token
}

function read_line(line,    tokens, count, i) {
    if (in_comment) line = "/*" line
    gsub(/"([^"\\]|\\.)*"|'([^'\\]|\\.)'|\/\*([^*]|\*+[^*\/])*\*+\/|\/\/.*/, " ", line)
    in_comment = sub(/\/\*.*/, "", line)
    gsub(/[^A-Za-z0-9_ ]/, " & ", line)
    count = split(line, tokens)
    for (i = 1; i <= count && !in_body; i++) read_token(tokens[i])
    if (in_body && tokens[count] == "}") in_body = 0
}

function read_directive(line,    words, sibling) {
    split(line, words, /[ ("]+/)
    if (words[1] == "#define") {
        declare(words[2])
        macros[path] = macros[path] " " words[2]
    } else if (words[1] == "#include" && line ~ /\.h[">]/) {
        sibling = path
        sub(/[^\/]*$/, words[2], sibling)
        includes[path] = includes[path] " " (sibling in exists ? sibling : words[2])
        if (path in macros) changes_headers[path] = 1
    } else if (words[1] == "#undef" && !((path, words[2]) in declared) || line ~ /^#pragma .* diagnostic/) changes_headers[path] = 1
}

function read_file(    line, in_directive) {
    end_declaration()
    in_body = in_comment = 0
    while ((getline line <path) > 0) {
        lines[path]++
        if (in_directive || line ~ /^#/) {
            if (!in_directive) read_directive(line)
            in_directive = line ~ /\\$/
        } else if (in_body) in_body = line !~ /^}/
        else if (!in_comment || index(line, "*/")) read_line(line)
    }
    close(path)
}

function must_be_alone(file,    names, i) {
    for (i = split(external_names[file], names); i > 0; i--) if (definitions[names[i]] > 1) return 1
    return file in changes_headers
}

# "NAME=DECLARING-FILE ..." for the names that the file sees, itself or through its headers, and that more than one file declares.
function ambiguous_names(file,    list, names, headers, seen, i, j) {
    if (file in ambiguous) return ambiguous[file]
    ambiguous[file] = "" # headers may include each other
    for (i = split(names_of[file], names); i > 0; i--) if (declarations[names[i]] > 1) list = list " " names[i] "=" file
    for (i = split(includes[file], headers); i > 0; i--)
        for (j = split(ambiguous_names(headers[i]), names); j > 0; j--) if (!seen[names[j]]++) list = list " " names[j]
    return ambiguous[file] = list
}

# The first group of the file's directory that has room, and in which none of its names means something else.
function join_group(file,    parts, directory, pairs, count, number, group, fits, i) {
    directory = split(file, parts, "/") > 2 ? parts[1] "_" parts[2] : parts[1]
    count = split(ambiguous_names(file), pairs, /[ =]/)
    while (!fits) {
        group = directory "_" ++number
        fits = group_lines[group] < MAX_LINES
        for (i = 2; i < count && fits; i += 2) fits = !((group, pairs[i]) in owner) || owner[group, pairs[i]] == pairs[i + 1]
    }
    for (i = 2; i < count; i += 2) owner[group, pairs[i]] = pairs[i + 1]
    group_lines[group] += lines[file]
    return group
}

{ exists[paths[NR] = $0] = 1 }

END {
    for (n = 1; n <= NR; n++) {
        path = paths[n]
        read_file()
    }
    for (n = 1; n <= NR; n++)
        if (paths[n] ~ /\.c$/ && paths[n] !~ /^tests\// && !must_be_alone(paths[n])) print join_group(paths[n]), paths[n] macros[paths[n]]
}
