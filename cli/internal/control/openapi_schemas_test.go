package control

import (
	"encoding"
	"encoding/json"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
)

// schemas creates schemas for Go types in the form in which encoding/json writes them. They follow OpenAPI
// 3.0, which every client generator supports.
type schemas struct {
	docs  map[string]string   // comments of fields, by "Type.Field"
	words map[string][]string // values of types, by their names
	all   map[string]any

	routes []api.Route
}

// fieldWords lists the values of fields that are plain strings in Go.
func fieldWords(s *schemas) map[string][]string {
	reasons := []string{}
	for _, c := range fault.Codes[1:] {
		reasons = append(reasons, c.Reason)
	}
	healths := []string{"ok", "copying", "degraded", "lost", "no room", "unknown"}
	votes := []string{"learner", "voter"}
	roles := []string{"admin", "writer", "reader", "storage"}
	return map[string][]string{
		"Error.Reason": reasons, "Error.Kind": fault.Kinds(), "FollowedDir.Kind": fault.Kinds(), "SyncedDir.Kind": fault.Kinds(), "Listed.State": append(s.words["report.State"], "remote"),
		"Hello.Service": api.ServiceWords, "Status.Service": api.ServiceWords,
		"GroupMember.Vote": votes, "MemberLine.Vote": votes, "Standing.Vote": votes, "GroupDone.Role": append(roles, "voter"),
		"PlanDone.Op": {"remove", "leave", "invite", "revoke"}, "NamesChanged.Op": {"trust", "untrust", "forget", "block", "unblock"},
		"PinHolder.State": {"verified", "fetching", "waiting", "no_room", "no_source", "disk", "failed", "silent", "unknown"},
		"PinState.Health": healths, "PinLine.Health": healths,
		"TrustEntry.Kind": {"petname", "choice", "block", "unread", "damaged"},
		"Finding.Check": {"ports", "lan", "dht", "ipfs", "nat", "disk", "catalog", "watch", "follow", "sync", "clock", "group", "trust", "identity",
			"mainline", "desktop", "damage", "share", "reach"},
	}
}

// describe adds the field's comment and its possible values to the schema of a field. The values are not an
// enum, because existing clients must be able to read values of later versions.
func (s *schemas) describe(typ reflect.Type, f reflect.StructField, schema object) object {
	doc := s.docs[typ.Name()+"."+f.Name]
	for i := range typ.NumField() { // comments call fields by their Go names
		other := typ.Field(i)
		if name, _, _ := strings.Cut(other.Tag.Get("json"), ","); name != "" && name != "-" && other.Name != strings.ToUpper(other.Name) { // ID is also a word
			doc = regexp.MustCompile(`\b`+other.Name+`\b`).ReplaceAllLiteralString(doc, name)
		}
	}
	words := fieldWords(s)[typ.Name()+"."+f.Name]
	if words == nil && len(s.words[f.Type.String()]) > 1 { // a single constant is a special value
		words = s.words[f.Type.String()]
	}
	if len(words) > 0 {
		schema["x-extensible-enum"] = words
		doc = strings.TrimPrefix(doc+"; one of "+strings.Join(words, ", ")+", or a word of a later version", "; ")
	}
	switch {
	case doc != "" && schema["$ref"] != nil:
		return object{"allOf": []object{schema}, "description": doc} // generators ignore everything next to a reference
	case doc != "":
		schema["description"] = doc
	}
	return schema
}

// alsoPlain lists the events that also occur without the field "event", in a list or inside another object.
var alsoPlain = []string{"LastAudience", "Neighbor", "ServingLink", "Error", "Drained", "Added", "FollowedDir", "SyncedDir"}

// negative lists the integers that may be negative.
var negative = map[string]bool{"ServingLink.Size": true, "Hit.Size": true, "Candidate.Size": true}

// optional lists the fields that clients always send, although some requests do not need them.
var optional = map[string]bool{"ServeLinkRequest.What": true, "TransferRequest.ID": true}

// neverSent lists the fields of the library that the API replaces by fields in seconds.
var neverSent = map[string]bool{"Got.Took": true, "Tried.Issued": true}

type object = map[string]any

func (s *schemas) ofValue(v any) object { return s.of(reflect.TypeOf(v)) }

func (s *schemas) of(typ reflect.Type) object {
	for typ.Kind() == reflect.Pointer {
		typ = typ.Elem()
	}
	_, isText := reflect.New(typ).Interface().(encoding.TextMarshaler)
	_, isJSON := reflect.New(typ).Interface().(json.Marshaler)
	switch {
	case typ == reflect.TypeFor[time.Time]():
		return object{"type": "string", "format": "date-time"}
	case typ == reflect.TypeFor[share.PeerList]():
		return object{"type": "array", "items": object{"type": "string"}}
	case isText || (isJSON && typ.Kind() == reflect.String):
		return object{"type": "string"}
	}
	switch typ.Kind() {
	case reflect.String:
		return object{"type": "string"}
	case reflect.Bool:
		return object{"type": "boolean"}
	case reflect.Int, reflect.Int64, reflect.Uint64, reflect.Int32, reflect.Uint32, reflect.Uint16, reflect.Uint8:
		return plainSchema("integer")
	case reflect.Float64:
		return object{"type": "number"}
	case reflect.Slice:
		if typ.Elem().Kind() == reflect.Uint8 {
			return object{"type": "string", "format": "byte"}
		}
		return object{"type": "array", "items": s.of(typ.Elem())} // an empty list is never null: it is either written as [] or omitted
	case reflect.Map:
		return object{"type": "object", "additionalProperties": s.of(typ.Elem())}
	case reflect.Struct:
		return s.structure(typ)
	}
	return object{} // any value is allowed
}

func (s *schemas) structure(typ reflect.Type) object {
	ref := object{"$ref": "#/components/schemas/" + typ.Name()}
	if s.all[typ.Name()] != nil {
		return ref
	}
	properties := object{}
	required := []string{}
	s.all[typ.Name()] = object{} // avoids endless recursion for types that contain themselves
	if e, ok := reflect.New(typ).Interface().(api.Event); ok {
		properties["event"] = object{"type": "string", "enum": []string{e.Event()}}
		if !slices.Contains(alsoPlain, typ.Name()) {
			required = append(required, "event")
		}
	}
	s.fields(typ, properties, &required)
	slices.Sort(required)
	schema := object{"type": "object", "properties": properties}
	if len(required) > 0 {
		schema["required"] = required
	}
	if strings.HasSuffix(typ.Name(), "Request") { // answers may have new fields, but requests must not have unknown ones
		schema["additionalProperties"] = false
	}
	s.all[typ.Name()] = schema
	return ref
}

func (s *schemas) fields(typ reflect.Type, properties object, required *[]string) {
	for i := range typ.NumField() {
		f := typ.Field(i)
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		if f.Anonymous && name == "" {
			s.fields(f.Type, properties, required)
			continue
		}
		if name == "-" || !f.IsExported() || neverSent[typ.Name()+"."+f.Name] {
			continue
		}
		if name == "" {
			name = f.Name
		}
		schema := s.of(f.Type)
		if negative[typ.Name()+"."+f.Name] {
			delete(schema, "minimum")
		}
		schema = s.describe(typ, f, schema)
		if f.Type.Kind() == reflect.Pointer && options == "" {
			schema["nullable"] = true
		}
		properties[name] = schema
		if options == "" && !optional[typ.Name()+"."+f.Name] {
			*required = append(*required, name)
		}
	}
}
