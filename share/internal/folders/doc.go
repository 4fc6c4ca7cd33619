// Package folders is the floor that answers: how does a folder stay up to date?
// It may import all other floors, and none of them imports it.
// Begin with follow/follower.go for follow, and with synced/doc.go for sync.
package folders
