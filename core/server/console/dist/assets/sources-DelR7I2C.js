function t({topic:o,inputs:r}){return r?.map(s=>s.topic)??[o]}export{t as s};
