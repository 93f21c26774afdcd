/** Compares two declaration files, with every type that their exports reach. */
import type { ParameterDeclaration } from 'typescript-native/ast';
import * as ts from 'typescript-native/sync';
import { compile } from '../../fixtures/compiler.js';

/** A program passes inputs to the SDK and reads its outputs, so opposite changes break it. */
type Direction = 'input' | 'output' | 'unknown';

const OPPOSITE = { input: 'output', output: 'input', unknown: 'unknown' } as const;

/** The changes that would keep a program which uses `released` from compiling. */
export function typeBreaks(released: string, current: string): string[] {
  using compilation = compile([released, current], {
    module: ts.ModuleKind.NodeNext,
    strict: true,
    types: ['node'],
  });
  const comparison = new TypeComparison(compilation.checker);
  const now = comparison.exportsOf(current);
  return [...comparison.exportsOf(released)].flatMap(([name, before]) =>
    comparison.breaks(name, before, now.get(name), 'unknown'),
  );
}

class TypeComparison {
  /** The released types that are being compared, because a type can contain itself. */
  private readonly entered = new Set<ts.Type>();

  constructor(private readonly checker: ts.Checker) {}

  exportsOf(file: string): Map<string, ts.Type> {
    const { checker } = this;
    const module = checker.getSymbolOfSourceFile(file)!;
    return new Map(
      checker.getExportsOfModule(module).map((one) => {
        const symbol = one.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(one) : one;
        const isValue = symbol.flags & ts.SymbolFlags.Value;
        const type = isValue
          ? checker.getTypeOfSymbol(symbol)
          : checker.getDeclaredTypeOfSymbol(symbol);
        return [one.name, type];
      }),
    );
  }

  /** Each member of a released union needs a current one that is compatible with it. */
  breaks(path: string, before: ts.Type, now: ts.Type | undefined, direction: Direction): string[] {
    if (now === undefined) return [`${path} is gone`];
    if (before === now || this.entered.has(before)) return [];
    this.entered.add(before);
    const found = membersOf(before).flatMap((one) =>
      membersOf(now)
        .map((other) => this.memberBreaks(path, one, other, direction))
        .reduce((fewest, breaks) => (breaks.length < fewest.length ? breaks : fewest)),
    );
    this.entered.delete(before);
    return found;
  }

  private memberBreaks(
    path: string,
    before: ts.Type,
    now: ts.Type,
    direction: Direction,
  ): string[] {
    const { checker } = this;
    const changed = [`${path} is no longer ${checker.typeToString(before)}`];
    if (!isObject(before)) return checker.isTypeAssignableTo(before, now) ? [] : changed;
    if (!this.isFromLibrary(before)) {
      return [
        ...this.propertyBreaks(path, before, now, direction),
        ...this.signatureBreaks(path, before, now, direction),
      ];
    }
    if (before.getSymbol() !== now.getSymbol()) return changed;
    const typeArguments = this.typeArgumentsOf(now);
    return this.typeArgumentsOf(before).flatMap((one, at) =>
      this.breaks(path, one, typeArguments[at], direction),
    );
  }

  /** Such as `Promise` and arrays, of which only the type arguments can change. */
  private isFromLibrary(type: ts.Type): boolean {
    const symbol = type.getSymbol();
    if (symbol === undefined || symbol.name.startsWith('__')) return false;
    return symbol.declarations[0]?.path.includes('/node_modules/') ?? false;
  }

  private typeArgumentsOf(type: ts.Type): readonly ts.Type[] {
    return type.isTypeReference() ? this.checker.getTypeArguments(type) : [];
  }

  private propertyBreaks(
    path: string,
    before: ts.Type,
    now: ts.Type,
    direction: Direction,
  ): string[] {
    const { checker } = this;
    const kept = before.getProperties().flatMap((one) => {
      const other = now.getProperty(one.name);
      const type = other && checker.getTypeOfSymbol(other);
      return this.breaks(`${path}.${one.name}`, checker.getTypeOfSymbol(one), type, direction);
    });
    const required = direction === 'input' ? requiredOnlyIn(now, before) : [];
    const optional = direction === 'output' ? requiredOnlyIn(before, now) : [];
    return [
      ...kept,
      ...required.map((name) => `${path}.${name} is now required`),
      ...optional.map((name) => `${path}.${name} can be absent`),
    ];
  }

  private signatureBreaks(
    path: string,
    before: ts.Type,
    now: ts.Type,
    direction: Direction,
  ): string[] {
    const ofResult = direction === 'unknown' ? 'output' : direction;
    return before.getCallSignatures().flatMap((signature, overload) => {
      const other = now.getCallSignatures()[overload];
      if (other === undefined) return `${path} cannot be called`;
      const parameters = signature.getParameters().flatMap((one, at) => {
        const parameter = other.getParameters()[at];
        const type = parameter && this.checker.getTypeOfSymbol(parameter);
        const released = this.checker.getTypeOfSymbol(one);
        return this.breaks(`${path}(${one.name})`, released, type, OPPOSITE[ofResult]);
      });
      const needsMore =
        ofResult === 'output' && this.argumentsMinOf(other) > this.argumentsMinOf(signature);
      // No caller uses the result of a function that returned nothing.
      const result = signature.getReturnType();
      const isVoid = result.flags & ts.TypeFlags.Void;
      return [
        ...parameters,
        ...(needsMore ? [`${path} needs more arguments`] : []),
        ...(isVoid ? [] : this.breaks(`${path}()`, result, other.getReturnType(), ofResult)),
      ];
    });
  }

  private argumentsMinOf(signature: ts.Signature): number {
    return signature
      .getParameters()
      .filter(
        ({ valueDeclaration }) =>
          !this.checker.isOptionalParameter(valueDeclaration?.resolve() as ParameterDeclaration),
      ).length;
  }
}

function membersOf(type: ts.Type): readonly ts.Type[] {
  return type.isUnionType() ? type.getTypes() : [type];
}

function isObject(type: ts.Type): boolean {
  return (type.flags & (ts.TypeFlags.Object | ts.TypeFlags.Intersection)) !== 0;
}

/** The names of the properties that `one` requires, and that `other` does not. */
function requiredOnlyIn(one: ts.Type, other: ts.Type): string[] {
  const requiredIn = (type: ts.Type): string[] =>
    type
      .getProperties()
      .filter(({ flags }) => !(flags & ts.SymbolFlags.Optional))
      .map(({ name }) => name);
  return requiredIn(one).filter((name) => !requiredIn(other).includes(name));
}
