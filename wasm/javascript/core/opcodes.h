/* The interpreter for the usual cases of the most frequent instructions, a part of engine.c.
 *
 * QuickJS's interpreter is so large that wazero keeps its variables in memory. Before each of its instructions it calls
 * run_common, which executes instructions until it meets a case that it does not know, and leaves that one untouched.
 * The only exceptions here are those of functions in C, and calls of JavaScript functions are left to QuickJS. */

/* ---- Members -------------------------------------------------------------------------- */

/* For each instruction that names a member, the index at which it last found it. */
static uint8_t member_hints[1024];

static force_inline uint8_t *hint_of(const uint8_t *pc) { return &member_hints[(uintptr_t)pc % countof(member_hints)]; }

/* hinted_member returns an own member that is where the hint says, if its flags under a mask are as wanted, or NULL. */
static force_inline JSValue *hinted_member(JSValueConst target, JSAtom key, const uint8_t *pc, int mask, int wanted) {
    if (!JS_IsObject(target)) return NULL;
    JSObject *object = COVER(JS_VALUE_GET_OBJ(target));
    JSShape *shape = COVER(object->shape);
    uint32_t index = *hint_of(pc);
    if (index >= (uint32_t)shape->prop_count) return NULL;
    JSShapeProperty *name = COVER(&get_shape_prop(shape)[index]);
    return name->atom == key && (name->flags & mask) == wanted ? &object->prop[index].u.value : NULL;
}

static force_inline JSShapeProperty *find_and_hint(JSProperty **property, JSObject *object, JSAtom key, const uint8_t *pc) {
    JSShapeProperty *name = find_own_property(property, object, key);
    if (name != NULL) *hint_of(pc) = (uint8_t)(*property - object->prop);
    return name;
}

/* find_member also searches the prototypes. It returns NULL if there is no member with a plain value. */
static no_inline JSValue *find_member(JSValueConst target, JSAtom key, const uint8_t *pc) {
    if (__JS_AtomIsTaggedInt(key)) return NULL;
    if (JS_VALUE_GET_TAG(target) == JS_TAG_STRING && key != JS_ATOM_length) {
        JSValue *method = hinted_member(target = engine_context->class_proto[JS_CLASS_STRING], key, pc, JS_PROP_TMASK, 0);
        if (method != NULL) return method;
    }
    for (JSObject *object = object_or_null(target); object != NULL; object = object->shape->proto) {
        JSProperty *property;
        JSShapeProperty *name = find_and_hint(&property, object, key, pc);
        if (name != NULL) return name->flags & JS_PROP_TMASK ? NULL : &property->u.value;
        if (object->is_exotic && object->class_id != JS_CLASS_ARRAY) break;
    }
    return NULL;
}

static force_inline JSValue *readable_member(JSValueConst target, JSAtom key, const uint8_t *pc) {
    JSValue *found = hinted_member(target, key, pc, JS_PROP_TMASK, 0);
    return found != NULL ? found : find_member(target, key, pc);
}

/* writable_member returns where to assign, after it has added the member if necessary, or NULL. */
static no_inline JSValue *writable_member(JSValueConst target, JSAtom key, const uint8_t *pc) {
    enum { MASK = JS_PROP_TMASK | JS_PROP_WRITABLE | JS_PROP_LENGTH };
    JSValue *found = hinted_member(target, key, pc, MASK, JS_PROP_WRITABLE);
    if (found != NULL || !JS_IsObject(target)) return found;
    JSObject *object = COVER(JS_VALUE_GET_OBJ(target));
    JSShape *to = next_shape(object->shape, key, JS_PROP_C_W_E);
    if (to == NULL) {
        JSProperty *property;
        JSShapeProperty *name = find_and_hint(&property, object, key, pc);
        return name != NULL && (name->flags & MASK) == JS_PROP_WRITABLE ? &property->u.value : NULL;
    }
    if (object->class_id != JS_CLASS_OBJECT || !object->extensible || to->proto != plain_shape->proto ||
        find_own_property1(to->proto, key) != NULL || !frame_declares(object, key))
        return NULL;
    JSValue *added = &extend_object(object, to)->u.value;
    *added = JS_UNDEFINED;
    return added;
}

static no_inline JSValue *find_global(JSAtom key, const uint8_t *pc) {
    JSContext *ctx = engine_context;
    JSObject *lexical = JS_VALUE_GET_OBJ(ctx->global_var_obj);
    return lexical->shape->prop_count > 0 ? NULL : readable_member(ctx->global_obj, key, pc);
}

/* element_of returns an existing element of an array, or NULL. */
static force_inline JSValue *element_of(JSValueConst target, JSValueConst index) {
    if (!JS_IsObject(target) || !is_natural(index)) return NULL;
    JSObject *array = COVER(JS_VALUE_GET_OBJ(target));
    uint32_t i = (uint32_t)index;
    return array->class_id == JS_CLASS_ARRAY && i < array->u.array.count ? &array->u.array.u.values[i] : NULL;
}

/* ---- Instructions --------------------------------------------------------------------- */

/* call_native calls callee[0] with the arguments behind it. Unless that throws, it frees them all. */
static no_inline JSValue call_native(JSValue *callee, JSValueConst this, int argc) {
    JSValue result = call_builtin(JS_VALUE_GET_OBJ(callee[0]), this, argc, callee + 1);
    if (JS_IsUninitialized(result)) result = js_call_c_function(engine_context, callee[0], this, argc, callee + 1, 0);
    if (JS_IsException(result)) return result;
    for (int i = 0; i <= argc; i++) release(callee[i]);
    return result;
}

static force_inline JSObject *function_of(JSStackFrame *frame) { return JS_VALUE_GET_OBJ(frame->cur_func); }

static force_inline JSValue *captured(JSStackFrame *frame, uint32_t index) {
    return function_of(frame)->u.func.var_refs[index]->pvalue;
}

static force_inline bool are_numbers(JSValueConst a, JSValueConst b) { return JS_IsNumber(a) && JS_IsNumber(b); }

static force_inline bool can_increment(JSValueConst v) { return is_natural(v) && v < INT32_MAX; }

/* take_truth frees the value. */
static force_inline bool take_truth(JSValue v) {
    return (uint32_t)JS_VALUE_GET_TAG(v) <= JS_TAG_UNDEFINED ? JS_VALUE_GET_INT(v) != 0 : JS_ToBoolFree(engine_context, v);
}

static force_inline bool are_identical(JSValueConst a, JSValueConst b) {
    bool by_bits = JS_VALUE_IS_BOTH_INT(a, b) || JS_IsObject(b) || JS_IsBool(b) || JS_IsNull(b) || JS_IsUndefined(b);
    return by_bits ? a == b : js_strict_eq(engine_context, a, b);
}

/* stack points below the operands, because an offset in WebAssembly cannot be negative. */
#define THIRD stack[0]
#define SECOND stack[1]
#define TOP stack[2]
#define ABOVE stack[3]
#define COVER_STACK() (stack = cover(stack, 4 * sizeof *stack))

/* code has the next eight bytes. Reading them can pass the end of a heap block: see json_words.h. */
#define OPERAND(type, offset) ((type)(code >> 8 * (offset)))
#define FOLLOWS(offset, op) (OPERAND(uint8_t, offset) == (op))
#define ADVANCE(size) (pc += (size), code >>= 8 * (size))

#define NEXT(size, growth) ({ pc += (size), stack += (growth); KEEP_APART(); continue; })
#define PUSH(size, v) ({ ABOVE = (v); NEXT(size, 1); })

/* These end at a label, which can also execute the following instruction. */
#define LOAD(size, v) ({ value = (v), ADVANCE(size); goto load; })
#define STORE(size, where) ({ place = (where), pc += (size); goto store; })
#define DECIDE(size, growth, truth) ({ condition = (truth), ADVANCE(size), stack += (growth); goto decide; })

#define BRANCH(size, type, wanted) NEXT(take_truth(TOP) == (wanted) ? 1 + OPERAND(type, 1) : (size), -1)

/* Binary operators. Those that do not apply to their operands fall through. */
#define OPERANDS() (COVER_STACK(), left = SECOND, right = TOP)
#define RESULT(v) ({ SECOND = (v); NEXT(1, -1); })
#define LEFT JS_VALUE_GET_INT(left)
#define RIGHT JS_VALUE_GET_INT(right)
#define OF_INTEGERS(v) ({ if (OPERANDS(), JS_VALUE_IS_BOTH_INT(left, right)) RESULT(v); })
#define OF_NUMBERS(v) ({ if (are_numbers(left, right)) RESULT(v); })
#define COMPARE(operator)                                                                      \
    ({                                                                                         \
        if (OPERANDS(), JS_VALUE_IS_BOTH_INT(left, right)) DECIDE(1, -2, LEFT operator RIGHT); \
        if (are_numbers(left, right)) DECIDE(1, -2, NUMBER(left) operator NUMBER(right));      \
    })

/* run_common returns the new pc in the low half, and the new sp in the high half, plus one after an exception. */
static no_inline uint64_t run_common(JSStackFrame *frame, uint8_t *pc, JSValue *sp) {
    JSValue *locals = frame->var_buf, *stack = cover(sp - 3, 1);
    for (;;) {
        uint64_t code = json_load(pc);
        uint8_t op = (uint8_t)code;
        JSValue value, left, right, *place;
        bool condition;
        switch (op) {
        case OP_push_minus1 ... OP_push_7: PUSH(1, js_int32(op - OP_push_0));
        case OP_push_i8: PUSH(2, js_int32(OPERAND(int8_t, 1)));
        case OP_push_i16: PUSH(3, js_int32(OPERAND(int16_t, 1)));
        case OP_push_i32: PUSH(5, js_int32(OPERAND(int32_t, 1)));
        case OP_undefined: PUSH(1, JS_UNDEFINED);
        case OP_null: PUSH(1, JS_NULL);
        case OP_push_false: PUSH(1, JS_FALSE);
        case OP_push_true: PUSH(1, JS_TRUE);
        case OP_object: PUSH(1, make_plain_object(engine_context->rt));
        case OP_push_const8: PUSH(2, js_dup(function_of(frame)->u.func.function_bytecode->cpool[OPERAND(uint8_t, 1)]));
        case OP_push_atom_value: {
            if (__JS_AtomIsTaggedInt(OPERAND(JSAtom, 1))) break;
            JSString *text = engine_context->rt->atom_array[OPERAND(JSAtom, 1)];
            if (text->atom_type != JS_ATOM_TYPE_STRING) break;
            PUSH(5, js_dup(JS_MKPTR(JS_TAG_STRING, text)));
        }
        case OP_drop: release(TOP); NEXT(1, -1);
        case OP_dup:
            if (FOLLOWS(1, OP_put_loc_check) && FOLLOWS(4, OP_drop) && !JS_IsUninitialized(locals[OPERAND(uint16_t, 2)]))
                STORE(5, &locals[OPERAND(uint16_t, 2)]);
            COVER_STACK();
            PUSH(1, js_dup(TOP));

        case OP_get_loc0 ... OP_get_loc3: LOAD(1, locals[op - OP_get_loc0]);
        case OP_get_loc8: LOAD(2, locals[OPERAND(uint8_t, 1)]);
        case OP_get_loc0_loc1: ABOVE = js_dup(locals[0]), stack++; LOAD(1, locals[1]);
        case OP_get_arg0 ... OP_get_arg3: LOAD(1, frame->arg_buf[op - OP_get_arg0]);
        case OP_get_var_ref0 ... OP_get_var_ref3: LOAD(1, *captured(frame, op - OP_get_var_ref0));
        case OP_get_var_ref: LOAD(3, *captured(frame, OPERAND(uint16_t, 1)));
        case OP_get_var_ref_check:
            if (JS_IsUninitialized(value = *captured(frame, OPERAND(uint16_t, 1)))) break;
            LOAD(3, value);
        case OP_get_loc_check:
            if (JS_IsUninitialized(value = locals[OPERAND(uint16_t, 1)])) break;
            LOAD(3, value);
        load:
            if (FOLLOWS(0, OP_get_field) && (place = hinted_member(value, OPERAND(JSAtom, 1), pc, JS_PROP_TMASK, 0)) != NULL)
                PUSH(5, js_dup(*place));
            PUSH(0, js_dup(value));
        case OP_get_var:
            if ((place = find_global(OPERAND(JSAtom, 1), pc)) == NULL) break;
            PUSH(5, js_dup(*place));

        case OP_set_loc_uninitialized:
            replace(&locals[OPERAND(uint16_t, 1)], JS_UNINITIALIZED);
            NEXT(3, 0);
        case OP_set_loc0 ... OP_set_loc3: replace(&locals[op - OP_set_loc0], js_dup(TOP)); NEXT(1, 0);
        case OP_set_loc8: replace(&locals[OPERAND(uint8_t, 1)], js_dup(TOP)); NEXT(2, 0);
        case OP_put_loc0 ... OP_put_loc3: STORE(1, &locals[op - OP_put_loc0]);
        case OP_put_loc8: STORE(2, &locals[OPERAND(uint8_t, 1)]);
        case OP_put_loc_check:
            if (JS_IsUninitialized(locals[OPERAND(uint16_t, 1)])) break;
            STORE(3, &locals[OPERAND(uint16_t, 1)]);
        store:
            replace(place, TOP);
            NEXT(0, -1);

        case OP_get_length:
            if (JS_VALUE_GET_TAG(value = TOP) == JS_TAG_STRING) {
                TOP = js_int32(JS_VALUE_GET_STRING(value)->len);
            } else {
                if ((place = readable_member(value, JS_ATOM_length, pc)) == NULL) break;
                TOP = js_dup(*place);
            }
            release(value);
            NEXT(1, 0);
        case OP_get_field:
            if ((place = readable_member(TOP, OPERAND(JSAtom, 1), pc)) == NULL) break;
            replace(&TOP, js_dup(*place));
            NEXT(5, 0);
        case OP_get_field2:
            COVER_STACK();
            if ((place = readable_member(TOP, OPERAND(JSAtom, 1), pc)) == NULL) break;
            PUSH(5, js_dup(*place));
        case OP_put_field:
            OPERANDS();
            if ((place = writable_member(left, OPERAND(JSAtom, 1), pc)) == NULL) break;
            replace(place, right);
            release(left);
            NEXT(5, -2);
        case OP_define_field: {
            OPERANDS();
            JSProperty *added = define_cached(left, OPERAND(JSAtom, 1), JS_PROP_C_W_E);
            if (added == NULL) break;
            added->u.value = right;
            NEXT(5, -1);
        }
        case OP_get_array_el:
            OPERANDS();
            if ((place = element_of(left, right)) == NULL) break;
            SECOND = js_dup(*place);
            release(left);
            NEXT(1, -1);
        case OP_put_array_el:
            OPERANDS();
            if ((place = element_of(THIRD, left)) == NULL) break;
            replace(place, right);
            release(THIRD);
            NEXT(1, -3);

        case OP_add:
            OF_INTEGERS(js_int64((int64_t)LEFT + RIGHT));
            OF_NUMBERS(js_float64(NUMBER(left) + NUMBER(right)));
            break;
        case OP_sub:
            OF_INTEGERS(js_int64((int64_t)LEFT - RIGHT));
            OF_NUMBERS(js_float64(NUMBER(left) - NUMBER(right)));
            break;
        case OP_mul:
            OF_INTEGERS(js_number((double)LEFT * RIGHT));
            OF_NUMBERS(js_float64(NUMBER(left) * NUMBER(right)));
            break;
        case OP_div:
            OPERANDS();
            OF_NUMBERS(js_number(NUMBER(left) / NUMBER(right)));
            break;
        case OP_mod:
            if (OPERANDS(), !is_natural(left) || !is_natural(right) || RIGHT == 0) break;
            RESULT(js_int32(LEFT % RIGHT));
        case OP_and: OF_INTEGERS(js_int32(LEFT & RIGHT)); break;
        case OP_or: OF_INTEGERS(js_int32(LEFT | RIGHT)); break;
        case OP_xor: OF_INTEGERS(js_int32(LEFT ^ RIGHT)); break;
        case OP_shl: OF_INTEGERS(js_int32((uint32_t)LEFT << (RIGHT & 31))); break;
        case OP_sar: OF_INTEGERS(js_int32(LEFT >> (RIGHT & 31))); break;
        case OP_shr: OF_INTEGERS(js_uint32((uint32_t)LEFT >> (RIGHT & 31))); break;
        case OP_inc:
            if (!can_increment(TOP)) break;
            TOP++;
            NEXT(1, 0);
        case OP_post_inc:
            COVER_STACK();
            if (!can_increment(TOP)) break;
            PUSH(1, TOP + 1);
        case OP_inc_loc:
            if (!can_increment(locals[OPERAND(uint8_t, 1)])) break;
            locals[OPERAND(uint8_t, 1)]++;
            NEXT(2, 0);

        case OP_lt: COMPARE(<); break;
        case OP_lte: COMPARE(<=); break;
        case OP_gt: COMPARE(>); break;
        case OP_gte: COMPARE(>=); break;
        case OP_strict_eq:
        case OP_strict_neq:
            OPERANDS();
            condition = are_identical(left, right);
            release(left), release(right);
            DECIDE(1, -2, condition == (op == OP_strict_eq));
        case OP_is_undefined_or_null:
            release(value = TOP);
            DECIDE(1, -1, JS_IsUndefined(value) || JS_IsNull(value));
        case OP_lnot: DECIDE(1, -1, !take_truth(TOP));
        case OP_for_of_next:
            COVER_STACK();
            if (JS_IsUninitialized(value = continue_iteration(&THIRD - OPERAND(uint8_t, 1)))) break;
            condition = JS_IsException(value);
            ABOVE = condition ? JS_UNDEFINED : value;
            DECIDE(2, 1, condition);
        decide:
            if (FOLLOWS(0, OP_if_false8)) NEXT(condition ? 2 : 1 + OPERAND(int8_t, 1), 0);
            PUSH(0, js_bool(condition));

        case OP_if_false8: BRANCH(2, int8_t, false);
        case OP_if_true8: BRANCH(2, int8_t, true);
        case OP_if_false: BRANCH(5, int32_t, false);
        case OP_if_true: BRANCH(5, int32_t, true);
        case OP_goto8: NEXT(1 + OPERAND(int8_t, 1), 0);
        case OP_goto16: NEXT(1 + OPERAND(int16_t, 1), 0);
        case OP_for_of_start:
            if (!start_iteration(&TOP)) break;
            NEXT(1, 2);
        case OP_iterator_close: /* the iterator, its method next, and a catch offset */
            COVER_STACK();
            if (!JS_IsUndefined(THIRD)) break;
            release(SECOND);
            NEXT(1, -3);

        case OP_call0 ... OP_call3:
        case OP_call_method: {
            bool is_method = op == OP_call_method;
            int count = is_method ? OPERAND(uint16_t, 1) : op - OP_call0;
            place = cover(&SECOND - count, 2 * sizeof *place); /* this, and the function */
            if (!JS_IsObject(place[1]) || JS_VALUE_GET_OBJ(place[1])->class_id != JS_CLASS_C_FUNCTION) break;
            frame->cur_pc = pc += is_method ? 3 : 1;
            value = call_native(place + 1, is_method ? place[0] : JS_UNDEFINED, count);
            if (JS_IsException(value)) return (uintptr_t)pc | (uint64_t)((uintptr_t)&ABOVE + 1) << 32;
            if (is_method)
                replace(place, value);
            else
                place[1] = value;
            NEXT(0, -count - is_method);
        }
        }
        return (uintptr_t)pc | (uint64_t)(uintptr_t)&ABOVE << 32;
    }
}
