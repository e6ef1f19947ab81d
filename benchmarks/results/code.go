//go:build linux

package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// codeLanguages are the rows of the table of users' own code, with their part of a job's name.
var codeLanguages = []struct{ title, name string }{
	{"Rust", "rust"}, {"Go", "go"}, {"JavaScript", "javascript"}, {"Python", "python"}, {"Go without declared fields", "go-untyped"},
}

// codeJobs are its columns, as formats for a language's name.
var codeJobs = []string{"total-%s", "total-%s-avro", "requests-%s"}

// notWarm replaces the ratios of a job whose warm-up was incomplete. A cold peer would flatter Wasmill.
const notWarm = "not warm"

type codeRow struct {
	Language string
	Jobs     []codeJob
}

// codeJob compares Wasmill's Kafka listener with the peer on one job.
type codeJob struct {
	Name                string
	CPU, PeerCPU        string // µs per record
	CPURatio, RateRatio string // with their intervals
	MedianRatio         string // of the CPU time
}

// Code returns the comparisons of users' own code.
func (o output) Code() (all []codeRow, _ error) {
	for _, language := range codeLanguages {
		row := codeRow{Language: language.title}
		for _, format := range codeJobs {
			j, err := o.codeJob(fmt.Sprintf(format, language.name))
			if err != nil {
				return nil, err
			}
			row.Jobs = append(row.Jobs, j)
		}
		all = append(all, row)
	}
	return all, nil
}

func (o output) codeJob(name string) (codeJob, error) {
	t, err := o.Job(name)
	if err != nil {
		return codeJob{}, err
	}
	var own, peer map[string]string
	for _, row := range t.rows() {
		if strings.HasPrefix(row["System"], listenerName) {
			own = row
		} else if strings.HasPrefix(row["System"], kafkaName) {
			peer = row
		}
	}
	const cpu = "Server CPU per record, µs"
	j := codeJob{Name: name, CPU: own[cpu], PeerCPU: peer[cpu], CPURatio: own["CPU ratio to Kafka"], RateRatio: own["Ratio to Kafka"]}
	if slices.Contains([]string{j.CPU, j.PeerCPU, j.CPURatio, j.RateRatio}, "") {
		return j, fmt.Errorf("no ratio of the Kafka listener to Kafka for %s", name)
	}
	if strings.Contains(own["Records per second"]+peer["Records per second"], "‡") {
		return codeJob{name, "-", "-", notWarm, notWarm, notWarm}, nil
	}
	j.MedianRatio, _, _ = strings.Cut(j.CPURatio, " ")
	return j, nil
}

// WorstClientCPU is the highest median ratio of the clients' CPU times among the workloads whose names have a prefix.
// It is 0 if one of them had an incomplete warm-up.
func (o output) WorstClientCPU(prefix string) (worst float64, _ error) {
	for _, t := range o.tables() {
		for _, row := range t.rows() {
			if !strings.HasPrefix(row["Workload"], "`"+prefix) {
				continue
			}
			if strings.Contains(row["Wasmill, k/s"]+row["Kafka, k/s"], "‡") {
				return 0, nil
			}
			figure, _, _ := strings.Cut(row["Client CPU ratio"], " ")
			ratio, err := strconv.ParseFloat(figure, 64)
			if err != nil {
				return 0, fmt.Errorf("the ratio of %s: %w", row["Workload"], err)
			}
			worst = max(worst, ratio)
		}
	}
	if worst == 0 {
		return 0, fmt.Errorf("no workload %s* in the output of %s", prefix, o.Command)
	}
	return worst, nil
}
