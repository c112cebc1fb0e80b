// The workload kafka. Each log is one list in the service lin-kv, and an offset is a place in that list.

package main

import "example/node/protocol"

func serveLogs(n *protocol.Node) {
	logs, commits := store[[]int]{n, "lin-kv"}, store[int]{n, "lin-kv"}
	type sending struct {
		Key string
		Msg int
	}
	type positions struct{ Offsets map[string]int }

	protocol.Handle(n, "send", func(request sending) (body, error) {
		key, reply := "log/"+request.Key, body{}
		extend := func(messages []int) []int {
			reply["offset"] = len(messages)
			return append(messages, request.Msg)
		}
		if broken {
			// BUG: another send may come between the read and the write.
			messages, _, err := logs.read(key)
			if err != nil {
				return nil, err
			}
			return reply, logs.write(key, extend(messages))
		}
		return reply, logs.update(key, extend)
	})
	protocol.Handle(n, "poll", func(request positions) (body, error) {
		found := map[string][][2]int{}
		for key, from := range request.Offsets {
			messages, _, err := logs.read("log/" + key)
			if err != nil {
				return nil, err
			}
			for offset := from; offset < len(messages); offset++ {
				found[key] = append(found[key], [2]int{offset, messages[offset]})
			}
		}
		return body{"msgs": found}, nil
	})
	protocol.Handle(n, "commit_offsets", func(request positions) (body, error) {
		for key, offset := range request.Offsets {
			if err := commits.update("commit/"+key, func(old int) int { return max(old, offset) }); err != nil {
				return nil, err
			}
		}
		return nil, nil
	})
	protocol.Handle(n, "list_committed_offsets", func(request struct{ Keys []string }) (body, error) {
		offsets := map[string]int{}
		for _, key := range request.Keys {
			if offset, text, err := commits.read("commit/" + key); err != nil {
				return nil, err
			} else if text != nil {
				offsets[key] = offset
			}
		}
		return body{"offsets": offsets}, nil
	})
}
