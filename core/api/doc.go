// Package api holds the shapes of Wasmill's HTTP API: the structs that a broker writes as JSON and a
// client reads, and the other way round. The broker, the HTTP server, the Go client and the command
// line share them, so that none of them repeats a field's name. It has no logic; what is stored on disk
// has structs of its own (core/metadata), so that the API and the disk format change independently.
//
// Shapes are shared between readers: whoever gets one from a broker must not change what its slices and
// maps hold.
//
// # Schemas
//
// "make generate" derives the OpenAPI schemas from this package. The first paragraph of a comment is the description,
// so comments use the names of JSON members. A member that is absent has the zero value in Go. A member is required
// unless its json tag has omitempty or omitzero. A string type permits the values of its constants.
//
// The schema tag has further options, separated by spaces. They describe the API, and the broker does not read them.
//
//	optional        A request may omit the member, although Go always writes it.
//	nullable        The member may be null.
//	min=N, max=N    The range of a number, or of the length of a list.
//	pattern=REGEXP  The syntax of a string.
//	format=NAME     The OpenAPI format of an int.
//	enum=A|B        The valid values.
//	constants=NAME  The valid values are the constants of a type, or of the block that begins with a constant.
//	like=TYPE.KEY   The valid values are those of another member.
//	empty           The empty string is also a valid value.
//	object          The member is a JSON object with any members.
//	ref=NAME        A hand-written schema describes the member.
//
// The definitions of links, sinks and sources have the tags of package settings instead.
package api
