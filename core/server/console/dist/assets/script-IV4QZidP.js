import{ft as e,lt as t}from"./index-DFXy7PKT.js";var n={javascript:{title:`JavaScript`,extension:`.js`,mediaType:`text/javascript`,starter:`export function transform(record, out) {
  const value = record.json();
  if (value === null) return out.keep(); // a tombstone
  value.processed = true;
  out.keepValue(value);
}
`},python:{title:`Python`,extension:`.py`,mediaType:`text/x-python`,starter:`def transform(record, out):
    value = record.json()
    if value is None:  # a tombstone
        return out.keep()
    value["processed"] = True
    out.keep_value(value)
`}},r=({language:e})=>n[e??`javascript`];function i(e,t,n){let i=n.split(`${e}${r(t).extension}:`)[1];return Number.parseInt(i??``)||void 0}var a=11;async function o(n,r){let i=await e(t`/v1/modules/${n}`,{query:{version:r},headers:{Accept:`application/wasm`}}),o=function(e,t){for(let n=8;n<e.length;){let r=e[n++],i=0;for(let t=1,r=128;r&128;t*=128)r=e[n++]??0,i+=(r&127)*t;if(r===t)return e.subarray(n,n+i);n+=i}return new Uint8Array}(new Uint8Array(await i.arrayBuffer()),a),s=o.lastIndexOf(0),c=e=>new TextDecoder().decode(e),l=c(o.subarray(s+1)),u=s<3?``:c(o.subarray(s-3,s));if(![`.js`,`.py`].includes(u)||!/transform|each/.test(l))throw Error(`${n}@${r} was not uploaded as a script, so its source is not available.`);return u===`.py`?{script:l,language:`python`}:{script:l}}export{o as n,r,i as t};