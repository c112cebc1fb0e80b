// A node for each of Maelstrom's workloads, and a bug for each that an argument switches on:
//
//	GOOS=wasip1 GOARCH=wasm go build -o node.wasm .
//	squall sweep --program 'node.wasm broadcast broken' --workload broadcast
package main

import (
	"log"
	"os"

	"example/node/protocol"
)

type body = protocol.Body

// The variants. Each branch that they switch on is marked BUG.
var broken, unsynced bool

var workloads = map[string]func(*protocol.Node){
	"echo":            serveEcho,
	"unique-ids":      serveIDs,
	"broadcast":       serveBroadcast,
	"g-set":           serveSet,
	"g-counter":       serveStoredCounter,
	"pn-counter":      serveGossipCounter,
	"lin-kv":          servePaxos,
	"txn-rw-register": serveRegisters,
	"txn-list-append": serveLists,
	"kafka":           serveLogs,
}

func main() {
	log.SetFlags(0)
	args := os.Args[1:]
	if len(args) == 2 {
		broken, unsynced = args[1] == "broken", args[0] == "lin-kv" && args[1] == "unsynced"
	}
	if !(len(args) == 1 || broken || unsynced) || workloads[args[0]] == nil {
		log.Fatal("usage: node.wasm WORKLOAD [broken], or node.wasm lin-kv unsynced")
	}
	n := protocol.Join()
	workloads[args[0]](n)
	n.Serve()
}
