// Package members is the floor that answers: what do a leader, a member and a follower do?
// It imports the floors pins, wire and state.
// Begin with answer/answer.go.
//
//	lead      the work of the leader
//	answer    permissions and answers that only need the state
//	ask       streams of requests to members
//	follower  cached answers of followed groups
//	invite    links and invitations
//	backup    the format of backups
package members
