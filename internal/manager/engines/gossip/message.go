package gossip

import (
	"google.golang.org/protobuf/encoding/protowire"

	"holdfast/internal/wire/protofield"
)

// Types of messages that engines send each other. Those about the contents of networks never come here.
const (
	networkEvent = 1
	pushPull     = 3
	bulkSync     = 4
	compound     = 5
	nodeEvent    = 6
)

// event says that an engine has joined or left a network, or the gossip itself if network is empty. time is that of the engine's
// logical clock.
type event struct {
	node, network string
	time          uint64
	left          bool
}

// Values of the first field of an event.
const (
	joins  = 1
	leaves = 2
)

// decode calls field with each field of a message. text is a part of the message, and only valid during the call.
func decode(message []byte, field func(number protowire.Number, value uint64, text []byte)) error {
	for f, err := range protofield.All(message) {
		if err != nil {
			return err
		}
		field(f.Number, f.Varint, f.Bytes)
	}
	return nil
}

// open returns the type and the contents of a message.
func open(message []byte) (kind uint64, data []byte, err error) {
	err = decode(message, func(number protowire.Number, value uint64, text []byte) {
		switch number {
		case 1:
			kind = value
		case 2:
			data = text
		}
	})
	return kind, data, err
}

func seal(kind uint64, data []byte) []byte {
	return addText(addNumber(nil, 1, kind), 2, data)
}

// decodeEvent decodes an event of either kind. It reports ok as false if the event says neither that an engine joins nor that it
// leaves.
func decodeEvent(data []byte) (e event, ok bool, err error) {
	err = decode(data, func(number protowire.Number, value uint64, text []byte) {
		switch number {
		case 1:
			ok, e.left = value == joins || value == leaves, value == leaves
		case 2:
			e.time = value
		case 3:
			e.node = string(text)
		case 4:
			e.network = string(text)
		}
	})
	return e, ok, err
}

// decodeState decodes what another member knows. The first event is the member itself.
func decodeState(data []byte) (all []event, err error) {
	all = []event{{}}
	var broken error
	err = decode(data, func(number protowire.Number, value uint64, text []byte) {
		switch number {
		case 1:
			all[0].time = value
		case 2:
			e, err := decodeEntry(text)
			if err != nil {
				broken = err
			}
			all = append(all, e)
		case 3:
			all[0].node = string(text)
		}
	})
	if err == nil {
		err = broken
	}
	return all, err
}

// decodeEntry decodes an event as it is a part of a state.
func decodeEntry(data []byte) (e event, err error) {
	err = decode(data, func(number protowire.Number, value uint64, text []byte) {
		switch number {
		case 1:
			e.network = string(text)
		case 2:
			e.time = value
		case 3:
			e.node = string(text)
		case 4:
			e.left = value != 0
		}
	})
	return e, err
}

// encodeState encodes what the member with the given name knows about the networks of others.
func encodeState(name string, now uint64, all []event) []byte {
	data := addNumber(nil, 1, now)
	for _, e := range all {
		entry := addText(addNumber(addText(nil, 1, e.network), 2, e.time), 3, e.node)
		data = addText(data, 2, addNumber(entry, 4, protowire.EncodeBool(e.left)))
	}
	return seal(pushPull, addText(data, 3, name))
}

// request is how an engine asks for the contents of networks, and waits for an answer.
type request struct {
	node     string
	time     uint64
	networks []string
	asks     bool // otherwise it is an answer
}

func decodeRequest(data []byte) (r request, err error) {
	err = decode(data, func(number protowire.Number, value uint64, text []byte) {
		switch number {
		case 1:
			r.time = value
		case 2:
			r.asks = value != 0
		case 3:
			r.node = string(text)
		case 4:
			r.networks = append(r.networks, string(text))
		}
	})
	return r, err
}

// emptyAnswer returns the answer of a member that knows nothing about the contents of the networks.
func (r request) emptyAnswer(name string) []byte {
	data := addText(addNumber(nil, 1, r.time+1), 3, name) // an engine ignores an answer that is not later than its request
	for _, id := range r.networks {
		data = addText(data, 4, id)
	}
	return seal(bulkSync, addText(data, 5, seal(compound, nil)))
}

func addNumber(to []byte, field protowire.Number, value uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(to, field, protowire.VarintType), value)
}

func addText[T string | []byte](to []byte, field protowire.Number, value T) []byte {
	return protowire.AppendBytes(protowire.AppendTag(to, field, protowire.BytesType), []byte(value))
}
