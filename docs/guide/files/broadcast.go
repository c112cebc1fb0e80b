// A node for the workload `broadcast`. It tells its peers of each message once, and never asks whether they heard.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
)

type Message struct {
	Src  string         `json:"src"`
	Dest string         `json:"dest"`
	Body map[string]any `json:"body"`
}

func main() {
	in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	var nodes, seen []any
	for {
		var m Message
		if in.Decode(&m) != nil {
			return
		}
		reply := map[string]any{"type": fmt.Sprint(m.Body["type"], "_ok"), "in_reply_to": m.Body["msg_id"]}
		switch value := m.Body["message"]; m.Body["type"] {
		case "init":
			nodes = m.Body["node_ids"].([]any)
		case "read":
			reply["messages"] = seen
		case "broadcast":
			seen = append(seen, value)
			fmt.Fprintln(os.Stderr, "spreading", value)
			for _, node := range nodes {
				if node != m.Dest {
					out.Encode(Message{m.Dest, node.(string), map[string]any{"type": "gossip", "message": value}})
				}
			}
		case "gossip":
			if !slices.Contains(seen, value) {
				seen = append(seen, value)
			}
			continue
		}
		out.Encode(Message{m.Dest, m.Src, reply})
	}
}
