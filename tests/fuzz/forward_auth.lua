-- SPDX-License-Identifier: Apache-2.0
-- Mutates responses of an authentication server, and passes them to the proxy's script, which is the argument.
-- libFuzzer cannot observe Lua, so the mutations are random, from a fixed seed.
-- Only a complete 2xx response admits a request, and no response puts a line break into a header.

local RUNS = 30000
local OPTIONS = "auth_path\0/\0auth_host\0auth\0auth_server\0address\0auth_header\0X-User\0"
local SEEDS = {
    "HTTP/1.1 200 OK\r\nX-User: one\r\nx-user:\ttwo\r\nContent-Length: 2\r\n\r\nok",
    "HTTP/1.0 302 Found\r\nLocation: /login\r\nTransfer-Encoding: chunked\r\nSet-Cookie: a=b\r\n\r\n",
    "HTTP/1.1 204\r\n\r\n",
}
local WORDS = {"", "\r", "\n", "\r\n", "\r\n\r\n", ":", " ", "\0", "HTTP/1.1 200 ", ("a: b\r\n"):rep(60)}

local actions = {}
local response, result
local function returns(value)
    return function() return value end
end
local socket = {settimeout = returns(), connect = returns(true), send = returns(true), close = returns(), receive = function() return response end}
local proxy = {tcp = returns(socket), register_action = function(name, _, action) actions[name] = action end}
assert(loadfile(arg[1], "t", setmetatable({core = proxy, Map = {new = returns()}, dofile = returns()}, {__index = _G})))()

local function check_header(_, name, value)
    assert(not name:find("[%c :]") and not value:find("[\0\r\n]"))
    assert(name ~= "content-length" and name ~= "transfer-encoding")
end

local txn = {
    c = {b64dec = returns(OPTIONS)},
    sf = {method = returns("GET"), pathq = returns("/")},
    http = {req_get_headers = returns({}), req_add_header = check_header},
    get_var = returns(""),
    unset_var = returns(),
    reply = function(_, reply) return reply end,
}

function txn.set_var(_, name)
    if name ~= "txn.admitted" then return end
    assert(response:find("^HTTP/1%.[01] 2%d%d%D") and response:find("\r\n\r\n", 1, true))
    result = "admitted"
end

function txn.done(_, reply)
    assert(reply.status >= 300 and reply.status <= 599)
    for name, values in pairs(reply.headers) do
        for _, value in ipairs(values) do check_header(nil, name, value) end
    end
    result = reply.status == 503 and "unavailable" or "relayed"
end

local function mutate(text)
    local at = math.random(0, #text)
    local word = math.random(2) == 1 and WORDS[math.random(#WORDS)] or string.char(math.random(0, 255))
    return text:sub(1, at) .. word .. text:sub(at + math.random(4))
end

local counts = {admitted = 0, relayed = 0, unavailable = 0}
math.randomseed(1)
for _ = 1, RUNS do
    response, result = SEEDS[math.random(#SEEDS)], nil
    for _ = 1, math.random(3) do response = mutate(response) end
    local ok, problem = pcall(actions.route_request, txn)
    assert(ok and result, ("%s, for %q"):format(problem or "no result", response))
    counts[result] = counts[result] + 1
end
for kind, count in pairs(counts) do assert(count > RUNS / 100, "too few responses were " .. kind) end
