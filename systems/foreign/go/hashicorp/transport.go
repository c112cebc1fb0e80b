package main

// This file owns the library's Transport: each RPC is one message and its reply. It does not pipeline.

import (
	"bytes"
	"encoding/json"
	"io"
	"time"

	"../shim"
	"github.com/hashicorp/raft"
)

type (
	id      = raft.ServerID
	address = raft.ServerAddress
)

type transport struct {
	requests  chan raft.RPC
	heartbeat func(raft.RPC)
}

func (t *transport) Consumer() <-chan raft.RPC                  { return t.requests }
func (t *transport) SetHeartbeatHandler(handler func(raft.RPC)) { t.heartbeat = handler }
func (*transport) LocalAddr() address                           { return address(shim.Self) }
func (*transport) EncodePeer(_ id, peer address) []byte         { return []byte(peer) }
func (*transport) DecodePeer(peer []byte) address               { return address(peer) }

func (*transport) AppendEntriesPipeline(id, address) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

func (*transport) AppendEntries(
	_ id, to address, in *raft.AppendEntriesRequest, out *raft.AppendEntriesResponse,
) error {
	// This is how the library's NetworkTransport knows a heartbeat.
	if in.PrevLogEntry == 0 && in.PrevLogTerm == 0 && len(in.Entries) == 0 && in.LeaderCommitIndex == 0 {
		return call(to, "heartbeat", in, nil, out)
	}
	return call(to, "append", in, nil, out)
}

func (*transport) RequestVote(_ id, to address, in *raft.RequestVoteRequest, out *raft.RequestVoteResponse) error {
	return call(to, "vote", in, nil, out)
}

func (*transport) TimeoutNow(_ id, to address, in *raft.TimeoutNowRequest, out *raft.TimeoutNowResponse) error {
	return call(to, "timeout_now", in, nil, out)
}

func (*transport) InstallSnapshot(
	_ id, to address, in *raft.InstallSnapshotRequest, out *raft.InstallSnapshotResponse, source io.Reader,
) error {
	data, err := io.ReadAll(source)
	if err != nil {
		return err
	}
	return call(to, "snapshot", in, data, out)
}

func call(to address, kind string, in any, data []byte, out any) error {
	timer := time.NewTimer(*rpcTimeout)
	defer timer.Stop()
	reply, err := shim.Call(string(to), shim.Body{Type: kind, RPC: shim.Encode(in), Data: data}, timer.C)
	if err != nil {
		return err
	}
	return json.Unmarshal(reply.RPC, out)
}

// serve hands a peer's request to the library, and sends the response back.
func (t *transport) serve(request shim.Message) {
	kind, done := request.Body.Type, make(chan raft.RPCResponse, 1)
	rpc := raft.RPC{Reader: bytes.NewReader(request.Body.Data), RespChan: done}
	switch kind {
	case "append", "heartbeat":
		rpc.Command = &raft.AppendEntriesRequest{}
	case "vote":
		rpc.Command = &raft.RequestVoteRequest{}
	case "timeout_now":
		rpc.Command = &raft.TimeoutNowRequest{}
	case "snapshot":
		rpc.Command = &raft.InstallSnapshotRequest{}
	}
	shim.Check(json.Unmarshal(request.Body.RPC, rpc.Command))
	if kind == "heartbeat" && *fastHeartbeats {
		t.heartbeat(rpc)
	} else {
		t.requests <- rpc
	}
	if response := <-done; response.Error != nil {
		shim.Refuse(request, shim.Unknown, response.Error)
	} else {
		shim.Reply(request, shim.Body{Type: kind + "_ok", RPC: shim.Encode(response.Response)})
	}
}
