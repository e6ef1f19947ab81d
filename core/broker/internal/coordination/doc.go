// Package coordination serves consumer groups, work queues and transactions. It runs their coordinators on the leaders
// of internal topics and sends each request to its coordinator.
package coordination
