-- SPDX-License-Identifier: Apache-2.0
-- Applies route options inside HAProxy, for the requests of routes that have any. options.c encodes them.
-- HAProxy continues after a Lua error, so the configuration rejects every request for which txn.admitted is not set.

-- luacheck: read globals Map
local regex = dofile("regex.lua")
local route_map, data_map = Map.new("routes", Map._beg), Map.new("data", Map._str)

local AUTH_TIMEOUT_S = 10
local AUTH_RESPONSE_MAX = 40000 -- fits HAProxy's buffer
local AUTH_ATTEMPTS = 3
local CREDENTIALS_MAX = 400
local REGEX_FREE_STEPS = 5000 -- for each request
local REGEX_STEPS_PER_S = 200000 -- beyond those, for each tenant, or route without one
local REPLACED_MAX = 8192 -- a URL or path after a replacement
local MAINTENANCE_PAGE = "<!doctype html><title>Maintenance</title><h1>Down for maintenance</h1><p>Please try again later.\n"
local HOP_BY_HOP = {
    ["connection"] = true, ["content-length"] = true, ["expect"] = true, ["keep-alive"] = true, ["te"] = true,
    ["transfer-encoding"] = true, ["upgrade"] = true,
}
local NONE = {}

local function now_s()
    local now = core.now()
    return now.sec + now.usec / 1e6
end

-- Returns get(key, create, ...), which keeps the SIZE most recently used values, and at most twice as many.
local function new_cache(size)
    local recent, older, count = {}, {}, 0
    return function(key, create, ...)
        local value = recent[key]
        if value then return value end
        value = older[key] or create(...)
        if count >= size then recent, older, count = {}, recent, 0 end
        recent[key], count = value, count + 1
        return value
    end
end

local cached_options, cached_lock, cached_bucket = new_cache(1000), new_cache(1000), new_cache(50000)

-- Maps each option name to the list of its values. The default for ENCODED is the request's route.
local function decode_options(txn, encoded)
    local options = {verified = {}}
    for name, value in txn.c:b64dec(encoded or txn:get_var("txn.options")):gmatch("([^\0]*)\0([^\0]*)\0") do
        options[name] = options[name] or {}
        table.insert(options[name], value)
    end
    return options
end

local function options_of(txn)
    return cached_options(txn:get_var("txn.route"), decode_options, txn)
end

-- Steps return a response to end the request, or nil to continue.
local function text_response(status, text, header, value)
    local headers = {["content-type"] = {"text/plain; charset=utf-8"}, ["cache-control"] = {"no-store"}}
    if header then headers[header] = {value} end
    return {status = status, headers = headers, body = text .. "\n"}
end

local function unavailable()
    return text_response(503, "Service Unavailable")
end

-- Client addresses ---------------------------------------------------------------------------------

-- 8 or 32 hexadecimal digits.
local function client_address(txn)
    return (txn:get_var("txn.address"):gsub("^00000000000000000000FFFF", ""))
end

-- A range is its first address followed by its last.
local function in_ranges(txn, ranges)
    local address = client_address(txn)
    for _, range in ipairs(ranges) do
        if #range == 2 * #address and range:sub(1, #address) <= address and address <= range:sub(-#address) then
            return true
        end
    end
    return false
end

local function check_allowlist(txn, options)
    if not in_ranges(txn, options.allow) then return text_response(403, "Forbidden") end
end

local function show_maintenance(txn, options)
    if in_ranges(txn, options.maintenance_allow or NONE) then return end
    local response = text_response(503, "", "content-type", "text/html; charset=utf-8")
    response.body = options.maintenance[1] ~= "" and options.maintenance[1] or MAINTENANCE_PAGE
    return response
end

local function full_bucket(burst)
    return {tokens = burst, time = now_s()}
end

local function take_tokens(bucket, count, per_second, burst)
    local now = now_s()
    bucket.tokens = math.min(burst, bucket.tokens + math.max(0, now - bucket.time) * per_second)
    bucket.time = now
    if bucket.tokens < count then return false end
    bucket.tokens = bucket.tokens - count
    return true
end

local function limit_rate(txn, options)
    local requests, period_ms, burst = table.unpack(options.rate_limit)
    local per_second = tonumber(requests) * 1000 / tonumber(period_ms)
    -- An IPv6 client controls a whole /64.
    local bucket = cached_bucket(client_address(txn):sub(1, 16) .. " " .. options.route[1], full_bucket, tonumber(burst))
    if not take_tokens(bucket, 1, per_second, tonumber(burst)) then
        return text_response(429, "Too Many Requests", "retry-after", tostring(math.ceil((1 - bucket.tokens) / per_second)))
    end
end

-- Authentication -----------------------------------------------------------------------------------

-- HAProxy abandons a waiting script when its client disconnects. txn.waiting keeps that from counting as a server error.
local function wait_for(txn, operation, ...)
    txn:set_var("txn.waiting", true)
    local result = operation(...)
    txn:unset_var("txn.waiting")
    return result
end

-- Sends REQUEST and reads until the peer closes the connection. Returns nil on failure.
local function exchange(address, request)
    local socket, response = core.tcp(), nil
    socket:settimeout(AUTH_TIMEOUT_S)
    if socket:connect(address) and socket:send(request) then response = socket:receive(AUTH_RESPONSE_MAX) end
    socket:close()
    return response
end

-- CGI, WSGI and PHP do not distinguish "_" from "-" in a header name, so every spelling is removed.
local function replace_request_header(txn, name, values)
    local wanted = name:lower():gsub("%W", "-")
    for other in pairs(txn.http:req_get_headers()) do
        if other:gsub("%W", "-") == wanted then txn.http:req_del_header(other) end
    end
    for _, value in ipairs(values) do txn.http:req_add_header(name:lower(), value) end
end

local function new_lock()
    return {since = 0}
end

-- Hashing is slow, so another process does it (passwords.h). A tenant, or a route without one, has one check in
-- progress, so that it cannot fill the queue for everyone. The lock expires because its holder can be abandoned.
-- Returns nil if there is no result.
local function verify_password(txn, options, hash, password)
    local digest = txn.c:sha2(hash .. password)
    local lock = cached_lock((options.tenant or options.route)[1], new_lock)
    local deadline = now_s() + AUTH_TIMEOUT_S
    while options.verified[hash] ~= digest do
        if now_s() > deadline then return nil end
        if math.abs(now_s() - lock.since) > 2 then
            lock.since = now_s()
            local result = exchange("unix@/passwords", hash .. ":" .. password .. "\n")
            lock.since = 0
            if result == "1" then options.verified[hash] = digest end
            if result then return result == "1" end
        end
        core.msleep(20)
    end
    return true
end

local function basic_credentials(txn)
    local scheme, encoded = txn.sf:req_fhdr("authorization"):match("^(%a+) +(%S+)$")
    if not scheme or scheme:lower() ~= "basic" or #encoded > CREDENTIALS_MAX then return end
    return txn.sc:b64dec(encoded):match("^([^:]*):(%C*)$")
end

local function check_basic_auth(txn, options)
    if not options.user then return unavailable() end
    local name, password = basic_credentials(txn)
    local entry, valid = nil, false
    if name then
        for _, user in ipairs(options.user) do
            if user:sub(1, #name + 1) == name .. ":" then entry = user end
        end
        -- An unknown name takes as long as a wrong password.
        valid = wait_for(txn, verify_password, txn, options, (entry or options.user[1]):match(":(.*)"), password)
    end
    if valid == nil then return unavailable() end
    if not (entry and valid) then
        return text_response(401, "Unauthorized", "www-authenticate", 'Basic realm="' .. options.realm[1] .. '"')
    end
    if options.remove_authorization then txn.http:req_del_header("authorization") end
    if options.user_header then replace_request_header(txn, options.user_header[1], {name}) end
end

-- HTTP/1.0, so that the response is not chunked and ends with the connection.
local function auth_request(txn, options)
    local lines = {
        "GET " .. options.auth_path[1] .. " HTTP/1.0",
        "host: " .. options.auth_host[1],
        "x-forwarded-method: " .. txn.sf:method(),
        "x-forwarded-uri: " .. txn.sf:pathq(),
    }
    for name, values in pairs(txn.http:req_get_headers()) do
        if not HOP_BY_HOP[name] and name ~= "host" then
            for i = 0, #values do lines[#lines + 1] = name .. ": " .. values[i] end
        end
    end
    return table.concat(lines, "\r\n") .. "\r\n\r\n"
end

-- TEXT is untrusted. No pattern here backtracks, because HAProxy cannot interrupt one.
local function parse_response(text)
    local status, head_end = text:match("^HTTP/1%.[01] ([2-5]%d%d)[ \r]"), text:find("\r\n\r\n", 1, true)
    if not status or not head_end then return end
    local headers, at, count = {}, text:find("\r\n", 1, true) + 2, 0
    while at < head_end do
        local name, start = text:match("^([%w!#$%%&'*+.^_`|~-]+):[ \t]*()", at)
        local value = name and text:match("^([\t%C]*)\r\n", start)
        if not value or count == 100 then return end
        name, at, count = name:lower(), start + #value + 2, count + 1
        if not HOP_BY_HOP[name] then
            headers[name] = headers[name] or {}
            table.insert(headers[name], value)
        end
    end
    return {status = tonumber(status), headers = headers, body = text:sub(head_end + 4)}
end

local function check_forward_auth(txn, options)
    local servers, request, text = options.auth_server or NONE, auth_request(txn, options), nil
    local first = math.random(0, 65535)
    for i = 1, math.min(#servers, AUTH_ATTEMPTS) do
        text = text or wait_for(txn, exchange, servers[(first + i) % #servers + 1], request)
    end
    local response = text and parse_response(text)
    if not response then return unavailable() end
    if response.status >= 300 then return response end
    for _, name in ipairs(options.auth_header or NONE) do
        replace_request_header(txn, name, response.headers[name:lower()] or NONE)
    end
end

-- Paths and headers --------------------------------------------------------------------------------

-- Returns the path without the first matching prefix, and that prefix.
local function stripped_path(txn, options)
    local path = txn.sf:path()
    for _, prefix in ipairs(options.strip_prefix or NONE) do
        if path:sub(1, #prefix) == prefix then return "/" .. path:sub(#prefix + 1):gsub("^/", ""), prefix end
    end
    return path
end

local function redirect_response(txn, location, permanent)
    local is_get = txn.sf:method() == "GET"
    local status = permanent and (is_get and 301 or 308) or (is_get and 302 or 307)
    return {status = status, headers = {location = {location}}, body = ""}
end

-- To a browser, "//name" is another host.
local function with_single_slash(location)
    return (location:gsub("^[/\\]+", "/"))
end

local function redirect(txn, options)
    local location = options.redirect[1]
    if options.keep_path then
        location = with_single_slash(location:gsub("/$", "") .. stripped_path(txn, options) .. txn.sf:pathq():sub(#txn.sf:path() + 1))
    end
    return redirect_response(txn, location, options.permanent)
end

local function strip_prefix(txn, options)
    local path, prefix = stripped_path(txn, options)
    if not prefix then return end
    -- "/api../x" must not become "/../x".
    if path:gsub("%%2[eE]", "."):find("^/%.%.") then return text_response(400, "Bad Request") end
    assert(txn.http:req_set_path(path))
    txn.http:req_set_header("x-forwarded-prefix", prefix)
end

local function add_prefix(txn, options)
    assert(txn.http:req_set_path(options.add_prefix[1] .. txn.sf:path()))
end

-- HEADERS alternates names and values.
local function change_headers(target, delete, add, headers)
    for i = 1, #headers, 2 do
        delete(target, headers[i]:lower())
        if headers[i + 1] ~= "" then add(target, headers[i]:lower(), headers[i + 1]) end
    end
end

local function change_request_headers(txn, options)
    -- An HTTP/2 request also has its host in the URI, which must not contradict a changed Host header.
    assert(txn.http:req_set_uri(txn.sf:pathq()))
    local headers = options.request_header
    for i = 1, #headers, 2 do
        replace_request_header(txn, headers[i], headers[i + 1] ~= "" and {headers[i + 1]} or NONE)
    end
end

local function read_sticky_cookie(txn, options)
    txn:set_var("txn.cookie", txn.sf:req_cook(options.cookie[1]))
end

-- Regular expressions ------------------------------------------------------------------------------

-- Returns the spend function of regex.lua for one request. Ordinary URLs need only the free steps, so clients that
-- send expensive ones do not affect them. After a refusal, the results of the expressions are not valid.
local function new_budget(txn, options)
    local spent, granted = 0, REGEX_FREE_STEPS
    return function(steps)
        spent = spent + steps
        while spent > granted do
            local bucket = cached_bucket("regex " .. (options.tenant or options.route)[1], full_bucket, REGEX_STEPS_PER_S)
            -- On a busy machine, the bucket can refill as fast as one request empties it.
            if spent > REGEX_STEPS_PER_S or not take_tokens(bucket, REGEX_FREE_STEPS, REGEX_STEPS_PER_S, REGEX_STEPS_PER_S) then
                txn:set_var("txn.over_budget", true)
                return false
            end
            granted = granted + REGEX_FREE_STEPS
        end
        return true
    end
end

local function percent_encode(character)
    return ("%%%02X"):format(character:byte())
end

local function percent_decode(digits)
    return string.char(tonumber(digits, 16))
end

local function redirect_by_regex(txn, options, spend)
    local url, rules = txn:get_var("txn.scheme") .. "://" .. txn.sf:req_fhdr("host") .. txn.sf:pathq(), options.redirect_rule
    for i = 1, #rules, 3 do
        local location = regex.replace(rules[i], rules[i + 1], url, REPLACED_MAX, spend)
        if location and #location > REPLACED_MAX then return text_response(414, "URI Too Long") end
        if location and location ~= url then
            location = location:gsub("%G", percent_encode)
            if rules[i + 1]:sub(1, 2) ~= "//" then location = with_single_slash(location) end
            return redirect_response(txn, location, rules[i + 2] == "1")
        end
    end
end

local function not_found()
    return text_response(404, "Not Found")
end

-- PATH as an app may interpret it. This and options_for_path correspond to find_route in config.c.
local function normalized(path)
    local segments = {}
    path = path:gsub("%%(%x%x)", percent_decode):gsub("#.*", ""):gsub(";[^/]*", "")
    for segment in path:gmatch("[^/\\]+") do
        if segment ~= "." then segments[#segments + 1] = "/" .. segment end
    end
    return table.concat(segments) .. (path:find("[/\\]%.?$") and "/" or "")
end

local function options_for_path(txn, path)
    local host = txn:get_var("txn.host")
    local route = route_map:lookup(host .. path .. "/?") or route_map:lookup(host:gsub("^[^.]+", "*") .. path .. "/?")
    local id = route and route:match(":(@%x*)$")
    return id and cached_options(route, decode_options, txn, (assert(data_map:lookup(id))))
end

local RESTRICTIONS = {"closed", "allow", "maintenance", "maintenance_allow", "user", "user_header", "auth_host", "auth_path", "auth_header"}

-- Whether a direct request for PATH would reach the same backend, through a restriction that OPTIONS lack.
local function bypasses_restriction(txn, options, path)
    local other = options_for_path(txn, path)
    if not other or other == options or other.backend[1] ~= options.backend[1] then return false end
    for _, name in ipairs(RESTRICTIONS) do
        if other[name] and not (options[name] and table.concat(options[name], "\0") == table.concat(other[name], "\0")) then
            return true
        end
    end
    return false
end

-- The client controls parts of PATH, so it gets the checks of a request's own path.
local function set_rewritten_path(txn, options, path)
    path = path:sub(1, REPLACED_MAX + 1):gsub("^/?", "/"):gsub("[%G?#]", percent_encode)
    if #path > REPLACED_MAX then return text_response(414, "URI Too Long") end
    if (path:gsub("%%(%x%x)", percent_decode) .. "/"):find("[/\\]%.%.[/\\;]") then return text_response(400, "Bad Request") end
    for _, target in ipairs({path, options.add_prefix and options.add_prefix[1] .. path}) do
        if bypasses_restriction(txn, options, target) or bypasses_restriction(txn, options, normalized(target)) then
            return text_response(403, "Forbidden")
        end
    end
    assert(txn.http:req_set_path(path))
end

local function strip_by_regex(txn, options, spend)
    local path = txn.sf:path()
    for _, program in ipairs(options.strip_regex) do
        local match = regex.find(program, path, 1, spend)
        if match and match[1] == 1 and match[2] > 1 then
            txn.http:req_set_header("x-forwarded-prefix", path:sub(1, match[2] - 1))
            return set_rewritten_path(txn, options, path:sub(match[2]))
        end
    end
end

local function rewrite_by_regex(txn, options, spend)
    local original, rules, path = txn.sf:path(), options.rewrite_rule, nil
    for i = 1, #rules, 2 do
        path = regex.replace(rules[i], rules[i + 1], path or original, REPLACED_MAX, spend) or path
        if path and #path > REPLACED_MAX then break end
    end
    replace_request_header(txn, "x-replaced-path", path and {original} or NONE)
    return path and set_rewritten_path(txn, options, path)
end

-- CORS ---------------------------------------------------------------------------------------------

local function allowed_origin(origin, options, spend)
    for _, allowed in ipairs(options.origin or NONE) do
        if allowed == "*" or allowed == origin then return allowed end
    end
    for _, program in ipairs(origin ~= "" and options.origin_regex or NONE) do
        if regex.find(program, origin, 1, spend) then return origin end
    end
end

local function match_origin(txn, options, spend)
    local origin = allowed_origin(txn.sf:req_fhdr("origin"), options, spend)
    if origin then txn:set_var("txn.origin", origin) end
end

-- Browsers send a preflight request without credentials, so it precedes authentication. It never reaches the service.
local function answer_preflight(txn, options)
    if txn.sf:method() ~= "OPTIONS" or txn.sf:req_fhdr("origin") == "" or txn.sf:req_fhdr("access-control-request-method") == "" then
        return
    end
    return {status = 200, body = "", is_preflight = true, headers = {
        ["access-control-allow-methods"] = options.cors_methods,
        ["access-control-allow-headers"] = options.cors_headers,
        ["access-control-max-age"] = options.cors_max_age,
    }}
end

local function add_cors_headers(txn, options, target, delete, add, is_preflight)
    local origin = txn:get_var("txn.origin")
    local headers = {
        ["access-control-allow-origin"] = origin and {origin},
        ["access-control-allow-credentials"] = options.cors_credentials,
        ["access-control-expose-headers"] = not is_preflight and options.cors_expose or nil,
    }
    for name, values in pairs(headers) do change_headers(target, delete, add, {name, values[1]}) end
    add(target, "vary", "Origin")
end

-- Actions ------------------------------------------------------------------------------------------

-- Each step runs if the route has its option.
local STEPS = {
    {"closed", unavailable},
    {"allow", check_allowlist},
    {"cors", match_origin},
    {"maintenance", show_maintenance},
    {"rate_limit", limit_rate},
    {"cors", answer_preflight},
    {"redirect_rule", redirect_by_regex},
    {"redirect", redirect},
    {"redirects_only", not_found},
    {"realm", check_basic_auth},
    {"auth_path", check_forward_auth},
    {"strip_prefix", strip_prefix},
    {"strip_regex", strip_by_regex},
    {"rewrite_rule", rewrite_by_regex},
    {"add_prefix", add_prefix},
    {"request_header", change_request_headers},
    {"cookie", read_sticky_cookie},
}

core.register_action("route_request", {"http-req"}, function(txn)
    local options = options_of(txn)
    local spend = (options.origin_regex or options.redirect_rule or options.strip_regex or options.rewrite_rule) and new_budget(txn, options)
    for _, step in ipairs(STEPS) do
        local response = options[step[1]] and step[2](txn, options, spend)
        if spend and options[step[1]] and txn:get_var("txn.over_budget") then
            response = text_response(503, "The route's regular expressions exceeded their CPU limit")
        end
        if response then
            local reply = txn:reply(response)
            change_headers(reply, reply.del_header, reply.add_header, options.response_header or NONE)
            if options.cors then add_cors_headers(txn, options, reply, reply.del_header, reply.add_header, response.is_preflight) end
            return txn:done(reply)
        end
    end
    if options.response_header or options.cookie or options.cors then txn:set_var("txn.edits_response", true) end
    txn:set_var("txn.admitted", true)
end)

core.register_action("route_response", {"http-res"}, function(txn)
    local options, cookie = options_of(txn), txn:get_var("txn.new_cookie")
    change_headers(txn.http, txn.http.res_del_header, txn.http.res_add_header, options.response_header or NONE)
    if options.cors then add_cors_headers(txn, options, txn.http, txn.http.res_del_header, txn.http.res_add_header) end
    if cookie and cookie ~= txn:get_var("txn.cookie") then
        txn.http:res_add_header("set-cookie", options.cookie[1] .. "=" .. cookie .. options.cookie[2])
    end
end)
