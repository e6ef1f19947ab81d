// Package groups runs consumer groups. What package consumergroup decides is written to a partition of an internal topic
// before anybody hears of it, and whoever leads that partition coordinates the groups in it: it reads them from the log when
// it begins to lead.
//
// # Changes
//
// Requests that change groups are carried out in turns (see package statelog): each on the state that the one before has left,
// and all in one entry of the log. When the entry is not written, nothing of the turn has happened.
//
// # Questions
//
// Questions are answered from what is written, without the log. A coordinator that has been replaced, and does not know it yet,
// may answer one by a state of before; it cannot take a partition from anybody, and its successor does so only after a whole
// session of silence, which is longer than a leader lasts without a majority. Before it refuses anything, it makes sure that it
// still leads.
//
// # Silence
//
// Who is alive is not written. A coordinator that begins takes all members for alive, for as long as their sessions last.
package groups
