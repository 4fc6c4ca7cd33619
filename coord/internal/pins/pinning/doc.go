// Package pinning is the life of a pin on the device that makes it. A [Pinner] records the user's files, gives them a name in a
// group, protects the version that they replace, and waits for the replicas. Then it says whether the user can delete the
// original. Until the members have copies, it pins files again that change too early.
//
// The group does the rest, and the Pinner reaches it only through [Groups] and [Client]. Package raftnode makes the members agree
// on a pin, package pinset chooses the members that store it, and package replica copies it. The exported Pinner of package coord
// only forwards to this one.
//
// Begin with [Pinner.PinPath] in job.go, which has the whole sequence:
//
//	job, err := pinner.BeginPin(ctx, group, order) // the group has the pin
//	defer job.Close(ctx)                           // hands it over to Pinner.Run
//	err = job.Complete(ctx)                        // waits for the replicas, and judges the original
//
// The files on the left collect facts and act. Those on the right decide, by functions of plain values.
//
//	NamePath  pathname.go   finds the name that a path has           naming.go
//	          originindex.go finds the origins of a path
//	BeginPin  target.go     records the files
//	          bind.go       writes the pin to the group              again.go
//	          replace.go    protects the replaced version            precautions.go
//	          compare.go    lists the files of two versions          changes.go
//	          otherpath.go  tells folders of the same name apart     origins.go
//	          kept.go       keeps a version under a second name      secondname.go
//	          health.go     describes the replicas
//	Complete  wait.go       waits for proved replicas                waitstep.go
//	          retention.go  which versions stay?
//	          original.go   may the user delete the original?        verdict.go
//	Run       owned.go      looks after pins without copies          duty.go
//	          renew.go      pins the new state of changed files
//	          records.go    ends the records that no pin needs
//	Unpin     unpin.go      removes names                            precautions.go
//	          unpinversion.go removes one version
package pinning
