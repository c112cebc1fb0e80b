// The workloads txn-rw-register, read committed by gossip, and txn-list-append, strictly serializable on lin-kv.

package main

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"example/node/protocol"
)

// transaction has steps of the form [verb, key, value]. The reply has the same steps, with the reads filled in.
type transaction struct{ Txn [][3]any }

// write has the Lamport time of its transaction. The last two digits of that name the node.
type write struct {
	Key, Value any
	Time       int
}

// serveRegisters runs each transaction on the node's own copy. Among the copies, the latest write wins.
func serveRegisters(n *protocol.Node) {
	var mutex sync.Mutex
	registers, clock := map[any]write{}, 0
	out := newOutbox[write](n)
	protocol.Handle(n, "txn", func(t transaction) (body, error) {
		mutex.Lock()
		defer mutex.Unlock()
		clock = (clock/100+1)*100 + n.Index
		var writes []write
		for i, step := range t.Txn {
			if key := step[1]; step[0] == "r" {
				t.Txn[i][2] = registers[key].Value
			} else {
				registers[key] = write{key, step[2], clock}
				writes = append(writes, registers[key])
			}
		}
		out.post(n.Peers, writes...)
		return body{"txn": t.Txn}, nil
	})
	protocol.Handle(n, "gossip", func(g gossip[write]) (body, error) {
		mutex.Lock()
		defer mutex.Unlock()
		for _, w := range g.Items {
			if broken && w.Time == registers[w.Key].Time {
				// BUG: this is not always a duplicate. A transaction may write a key twice.
				continue
			}
			if w.Time >= registers[w.Key].Time {
				registers[w.Key] = w
			}
			clock = max(clock, w.Time)
		}
		return nil, nil
	})
}

type lists map[string][]int

// run carries out a transaction, and returns the lists after it.
func (t transaction) run(all lists) lists {
	if all == nil {
		all = lists{}
	}
	for i, step := range t.Txn {
		if key := fmt.Sprint(step[1]); step[0] == "r" {
			t.Txn[i][2] = all[key]
		} else {
			all[key] = append(all[key], int(step[2].(float64)))
		}
	}
	return all
}

// serveLists keeps all lists under one key, so that one `cas` commits a transaction.
func serveLists(n *protocol.Node) {
	database := store[lists]{n, "lin-kv"}
	var cache atomic.Pointer[lists]
	protocol.Handle(n, "txn", func(t transaction) (body, error) {
		var all lists
		var err error
		if slices.ContainsFunc(t.Txn, func(step [3]any) bool { return step[0] != "r" }) {
			err = database.update("lists", func(old lists) lists { all = t.run(old); return all })
		} else if cached := cache.Load(); broken && cached != nil {
			// BUG: other nodes may have committed since this one last asked.
			all = t.run(*cached)
		} else {
			all, _, err = database.read("lists")
			t.run(all)
		}
		if err == nil {
			cache.Store(&all)
		}
		return body{"txn": t.Txn}, err
	})
}
