// evaluator returns a transform that evaluates the expression in each record's value, with the names of scope.
export const evaluator = (scope) => async (record, out) => {
  let result;
  try {
    result = JSON.stringify([await new Function(...Object.keys(scope), `return ${record.value}`)(...Object.values(scope))]);
  } catch (error) {
    result = /is not supported/.test(error.message) ? "unsupported" : `throws ${error.name ?? error.code}`;
  }
  out.keepValue(result);
};
