-- Usage: tarantool tarantool.lua NODE
-- n0 is the master. Clients call the functions below through its console.
local is_master = arg[1] == 'n0'

box.cfg {
    listen = 3301,
    read_only = not is_master,
    replication = not is_master and 'n0:3301' or nil,
    replication_timeout = 0.25,
    replication_synchro_quorum = 2,
    replication_synchro_timeout = 0.5,
}

if is_master then
    -- Each step may be repeated, since a start can be interrupted.
    local once = { if_not_exists = true }
    box.schema.space.create('orders', once):create_index('id', once)
    box.schema.space.create('payments', { is_sync = true, if_not_exists = true }):create_index('id', once)
    box.schema.user.grant('guest', 'replication', nil, nil, once)
end

function order(id)
    box.atomic(function()
        box.space.orders:insert { id }
        box.space.payments:insert { id }
    end)
    return 'done'
end

function list()
    local function ids(space)
        return table.concat(space:pairs():map(function(row) return row[1] end):totable(), ',')
    end
    return 'orders=' .. ids(box.space.orders) .. ';payments=' .. ids(box.space.payments) .. ';'
end

require('console').listen('0.0.0.0:3302')
require('log').info('%s is serving', arg[1])
