import{U as u,p}from"./index-B0Vydnj4.js";const l={javascript:{title:"JavaScript",extension:".js",mediaType:"text/javascript",starter:`export function transform(record, out) {
  const value = record.json();
  if (value === null) return out.keep(); // a tombstone
  value.processed = true;
  out.keepValue(value);
}
`},python:{title:"Python",extension:".py",mediaType:"text/x-python",starter:`def transform(record, out):
    value = record.json()
    if value is None:  # a tombstone
        return out.keep()
    value["processed"] = True
    out.keep_value(value)
`}},d=({language:e})=>l[e??"javascript"];function x(e,o,t){const a=t.split(`${e}${d(o).extension}:`)[1];return Number.parseInt(a??"")||void 0}const f=11;async function h(e,o){const t=await u(p`/v1/modules/${e}`,{query:{version:o},headers:{Accept:"application/wasm"}}),a=y(new Uint8Array(await t.arrayBuffer()),f),r=a.lastIndexOf(0),s=i=>new TextDecoder().decode(i),n=s(a.subarray(r+1)),c=r<3?"":s(a.subarray(r-3,r));if(![".js",".py"].includes(c)||!/transform|each/.test(n))throw new Error(`${e}@${o} was not uploaded as a script, so its source is not available.`);return c===".py"?{script:n,language:"python"}:{script:n}}function y(e,o){for(let t=8;t<e.length;){const a=e[t++];let r=0;for(let s=1,n=128;n&128;s*=128)n=e[t++]??0,r+=(n&127)*s;if(a===o)return e.subarray(t,t+r);t+=r}return new Uint8Array}export{x as e,h as f,d as l};
