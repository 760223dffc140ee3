-- SPDX-License-Identifier: Apache-2.0
-- Runs the programs of proto/validate/route_regex.h. All alternatives advance together, one byte at a time (a Pike VM),
-- so a search takes linear time, and its memory depends only on the program.
-- Each function reports its work to spend(steps), and stops as if nothing more matched when that returns false.

local byte = string.byte
local CHARACTER, SET, START, END, BOUNDARY, SAVE, JUMP, NEXT_FIRST, JUMP_FIRST = byte("c[^$bsjpq", 1, -1)
local SET_BYTES, JUMP_BIAS, SLOTS, SAVE_STEPS = 19, 8192, 32, 4

local function is_word(text, at)
    return at > 0 and text:find("^[%w_]", at) ~= nil
end

local function assertion_holds(op, text, at)
    if op == START then return at == 1 end
    if op == END then return at > #text end
    return (is_word(text, at - 1) ~= is_word(text, at)) == (op == BOUNDARY)
end

-- Returns the next instruction if the one at PC accepts the byte C.
local function consume(program, pc, c)
    local op, operand = byte(program, pc, pc + 1)
    if op == CHARACTER then return c == operand and pc + 2 end
    if c > 128 then c = 128 end
    return byte(program, pc + 1 + c // 7) >> (c % 7) & 1 == 1 and pc + 1 + SET_BYTES
end

local function with_slot(slots, slot, at)
    local copy = table.move(slots, 1, SLOTS, 1, {})
    copy[slot] = at
    return copy
end

-- Returns the slots of the first match at or after FROM, or nil. Slots 1 and 2 are its start and the position after it.
local function find(program, text, from, spend)
    local visited, steps, match = {}, 0, nil
    local threads, count, spare = {}, 0, {} -- instructions and their slots in turn, by priority

    local function add_thread(pc, at, slots)
        if visited[pc] == at then return end
        visited[pc], steps = at, steps + 1
        local op, first, second = byte(program, pc, pc + 2)
        if not op or op == CHARACTER or op == SET then
            threads[count + 1], threads[count + 2], count = pc, slots, count + 2
        elseif op == SAVE then
            steps = steps + SAVE_STEPS
            return add_thread(pc + 2, at, with_slot(slots, first, at))
        elseif op == JUMP or op == NEXT_FIRST or op == JUMP_FIRST then
            if op == NEXT_FIRST then add_thread(pc + 3, at, slots) end
            add_thread(pc + 3 + ((first & 127) << 7 | second & 127) - JUMP_BIAS, at, slots)
            if op == JUMP_FIRST then return add_thread(pc + 3, at, slots) end
        elseif assertion_holds(op, text, at) then
            return add_thread(pc + 1, at, slots)
        end
    end

    local anchored, match_end = byte(program) == START, nil
    for at = from, #text + 1 do
        if not match and (at == 1 or not anchored) then add_thread(1, at, {at}) end
        local current, n, c = threads, count, byte(text, at)
        threads, count, spare = spare, 0, current
        for i = 1, n, 2 do
            if current[i] > #program then
                match, match_end = current[i + 1], at
                break -- the remaining threads have a lower priority
            end
            local pc = c and consume(program, current[i], c)
            if pc then add_thread(pc, at + 1, current[i + 1]) end
        end
        if not spend(steps + 1) then return nil end
        steps = 0
        if count == 0 and (match or anchored) then break end
    end
    return match and with_slot(match, 2, match_end)
end

-- Replaces every match, as Go's ReplaceAllString does. Returns nil without a match.
-- A result that is longer than LIMIT is incomplete.
local function replace(program, replacement, text, limit, spend)
    local parts, length, copied, from = {}, 0, 1, 1
    local function append(source, first, after)
        if not first or length > limit then return end
        parts[#parts + 1], length = source:sub(first, after - 1), length + after - first
    end
    while from <= #text + 1 do
        local slots = find(program, text, from, spend)
        if not slots or not spend(SAVE_STEPS + #replacement) then break end
        append(text, copied, slots[1])
        if slots[2] > copied or from == 1 then -- not an empty match directly after another match
            for literal, reference in replacement:gmatch("(%C*)(%c?)") do
                append(literal, 1, #literal + 1)
                if reference ~= "" then append(text, slots[2 * byte(reference) - 1], slots[2 * byte(reference)]) end
            end
        end
        copied, from = slots[2], math.max(from + 1, slots[2])
    end
    if from == 1 then return nil end
    append(text, copied, #text + 1)
    return table.concat(parts)
end

return {find = find, replace = replace}
