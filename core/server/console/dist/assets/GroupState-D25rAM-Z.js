import{j as e,B as t}from"./index-B0Vydnj4.js";const r={empty:"neutral",rebalancing:"warning",stable:"success"};function a({state:n}){return e.jsx(t,{tone:r[n],children:n})}export{a as G};
