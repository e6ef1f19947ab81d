import{U as i,p as u}from"./index-Bz8_jbz5.js";const f=`export function transform(record, out) {
  const value = record.json();
  if (value === null) return out.keep(); // a tombstone
  value.processed = true;
  out.keepValue(value);
}
`;function y(t,a){const e=a.split(`${t}.js:`)[1];return Number.parseInt(e??"")||void 0}const d=11;async function b(t,a){const e=await i(u`/v1/modules/${t}`,{query:{version:a},headers:{Accept:"application/wasm"}}),o=l(new Uint8Array(await e.arrayBuffer()),d),r=o.lastIndexOf(0),s=c=>new TextDecoder().decode(c),n=s(o.subarray(r+1));if(r<3||s(o.subarray(r-3,r))!==".js"||!n.includes("transform"))throw new Error(`${t}@${a} was not uploaded as JavaScript, so its source is not available.`);return n}function l(t,a){for(let e=8;e<t.length;){const o=t[e++];let r=0;for(let s=1,n=128;n&128;s*=128)n=t[e++]??0,r+=(n&127)*s;if(o===a)return t.subarray(e,e+r);e+=r}return new Uint8Array}export{y as e,b as f,f as s};
