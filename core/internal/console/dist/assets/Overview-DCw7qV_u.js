import{j as e,P as r}from"./index-BCEIUQH9.js";function a(){return e.jsx(r,{title:"Overview"})}export{a as default};
