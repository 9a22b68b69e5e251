// Package informers replaces k8s.io/client-go/informers when tools/clients compiles these tests.
// Go itself ignores a file whose name starts with an underscore.
//
// The storage code imports the API server's flow control for one function. Flow control's controller,
// which no storage test creates, imports the informers and clients of every Kubernetes API group.
// They take most of the compile time, so this file declares only what the controller refers to.
package informers

import (
	listers "k8s.io/client-go/listers/flowcontrol/v1"
	"k8s.io/client-go/tools/cache"
)

type SharedInformerFactory interface {
	Flowcontrol() group
}

type group interface {
	V1() version
}

type version interface {
	FlowSchemas() informer[listers.FlowSchemaLister]
	PriorityLevelConfigurations() informer[listers.PriorityLevelConfigurationLister]
}

type informer[L any] interface {
	Informer() cache.SharedIndexInformer
	Lister() L
}
