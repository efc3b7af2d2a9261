using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace Coordination.Architecture.Tests;

/// <summary>
/// Lists the public API of an assembly for <see cref="ApiComparer"/>. Each line names a type, or an indented member, followed by its
/// properties ("facts"). Later versions must keep a plain fact. They may drop a fact that starts with <c>!</c> (a restriction), but must
/// not add one.
/// </summary>
/// <remarks>The listings in tests/Releases use this format, so the spelling of names and facts must not change.</remarks>
internal static class ApiListing
{
    public const string Separator = " | ";
    public const string Inheritable = "inheritable";
    public const string MustImplement = "!must implement ";

    private static readonly SymbolDisplayFormat Format = new(
        typeQualificationStyle: SymbolDisplayTypeQualificationStyle.NameAndContainingTypesAndNamespaces,
        genericsOptions: SymbolDisplayGenericsOptions.IncludeTypeParameters,
        miscellaneousOptions: SymbolDisplayMiscellaneousOptions.UseSpecialTypes);

    public static IEnumerable<string> Of(IAssemblySymbol assembly, bool withInherited = false)
    {
        foreach (INamedTypeSymbol type in ApiDump.Types(assembly.GlobalNamespace).OrderBy(Name, StringComparer.Ordinal))
        {
            yield return Line(Name(type), TypeFacts(type));

            IEnumerable<ISymbol> inherited = withInherited ? Bases(type).SelectMany(static parent => parent.GetMembers()) : [];
            IEnumerable<string> members = type.GetMembers()
                .Concat(inherited.Where(static member => member is not IMethodSymbol { MethodKind: MethodKind.Constructor }))
                .Where(member => IsListed(member, type))
                .DistinctBy(Signature)
                .Select(member => Line("    " + Signature(member), MemberFacts(member, type)));
            foreach (string member in members.Order(StringComparer.Ordinal))
                yield return member;
        }
    }

    private static string Line(string name, IEnumerable<string?> facts) => string.Join(Separator, facts.OfType<string>().Prepend(name));

    private static string? If(bool condition, string fact) => condition ? fact : null;

    private static bool IsListed(ISymbol member, INamedTypeSymbol type) =>
        member is not (INamedTypeSymbol or IMethodSymbol { AssociatedSymbol: not null })
        && (type.TypeKind != TypeKind.Enum || member is IFieldSymbol { IsConst: true })
        && IsAccessible(member, type);

    /// <summary>
    /// Whether code outside the assembly can use a member. A protected member counts only if callers can derive from its type.
    /// </summary>
    private static bool IsAccessible(ISymbol? member, INamedTypeSymbol type) =>
        member is not null && ApiDump.IsVisible(member) && (IsPublic(member) || IsInheritable(type));

    private static bool IsPublic(ISymbol symbol) => symbol.DeclaredAccessibility == Accessibility.Public;

    private static bool IsInheritable(INamedTypeSymbol type) =>
        type.TypeKind == TypeKind.Interface || (!type.IsSealed && type.InstanceConstructors.Any(ApiDump.IsVisible));

    private static IEnumerable<string?> TypeFacts(INamedTypeSymbol type)
    {
        IEnumerable<INamedTypeSymbol> parents = type.TypeKind is TypeKind.Enum or TypeKind.Delegate
            ? []
            : Bases(type).Where(static parent => parent.SpecialType is not (SpecialType.System_Object or SpecialType.System_ValueType))
                .Concat(type.AllInterfaces);
        IEnumerable<string> required =
            from member in Bases(type).Prepend(type).SelectMany(static each => each.GetMembers())
            where member is IPropertySymbol { IsRequired: true } or IFieldSymbol { IsRequired: true }
            select $"!required {member.Name}";
        return
        [
            type.TypeKind switch
            {
                TypeKind.Enum => $"enum of {Name(type.EnumUnderlyingType!)}",
                TypeKind.Struct => "struct",
                TypeKind.Interface => "interface",
                TypeKind.Delegate => "delegate",
                _ => "class",
            },
            If(IsInheritable(type), Inheritable),
            If(type.TypeKind == TypeKind.Class && !type.IsAbstract && type.InstanceConstructors.Any(IsPublic), "instantiable"),
            If(type.IsReadOnly, "readonly"),
            If(type.IsStatic, "!static"),
            If(type.IsRefLikeType, "!ref struct"),
            .. UseRestrictions(type),
            .. TypeParameterFacts(type.TypeParameters, IsInheritable(type)),
            .. parents.Where(ApiDump.IsVisible).Select(static parent => $"is {Name(parent)}").Order(StringComparer.Ordinal),
            .. required.Distinct().Order(StringComparer.Ordinal),
            .. AbstractMethods(type).Select(static method => MustImplement + Obligation(method)).Order(StringComparer.Ordinal),
        ];
    }

    /// <summary>Returns the declared and inherited methods and accessors that a derived type must implement.</summary>
    private static IEnumerable<IMethodSymbol> AbstractMethods(INamedTypeSymbol type)
    {
        if (!IsInheritable(type))
            return [];

        bool isInterface = type.TypeKind == TypeKind.Interface;
        IEnumerable<INamedTypeSymbol> parents = isInterface ? type.AllInterfaces : Bases(type);
        IEnumerable<IMethodSymbol> methods = parents.Prepend(type).SelectMany(static each => each.GetMembers()).OfType<IMethodSymbol>();
        return isInterface
            ? methods.Where(method => (method.IsAbstract || method.IsVirtual) && method.ExplicitInterfaceImplementations.IsEmpty
                && type.FindImplementationForInterfaceMember(method) is null or { IsAbstract: true })
            : methods.DistinctBy(Signature).Where(static method => method.IsAbstract);
    }

    /// <summary>
    /// Returns the name of a method that derived types must implement. An interface method is prefixed with its interface, as in an
    /// explicit implementation.
    /// </summary>
    private static string Obligation(IMethodSymbol method) =>
        method.ContainingType.TypeKind == TypeKind.Interface ? $"{Name(method.ContainingType)}.{Signature(method)}" : Signature(method);

    private static IEnumerable<string?> MemberFacts(ISymbol member, INamedTypeSymbol type)
    {
        bool isOverridable = IsInheritable(type) && !member.IsSealed && (member.IsVirtual || member.IsAbstract || member.IsOverride);
        IEnumerable<string?> facts = member switch
        {
            IFieldSymbol field =>
            [
                $"field {Name(field.Type)}",
                field.IsConst ? $"value {Literal(field.ConstantValue)}" : If(!field.IsReadOnly, "writable"),
            ],
            IPropertySymbol property =>
            [
                $"property {Modifier(property.RefKind)}{Name(property.Type)}",
                .. AccessorFacts("get", property.GetMethod, type),
                .. AccessorFacts(property.SetMethod is { IsInitOnly: true } ? "init" : "set", property.SetMethod, type),
                .. property.Parameters.SelectMany(ParameterFacts),
            ],
            IEventSymbol @event => [$"event {Name(@event.Type)}"],
            IMethodSymbol method =>
            [
                If(method.MethodKind != MethodKind.Constructor, $"returns {Modifier(method.RefKind)}{Name(method.ReturnType)}"),
                If(method.IsExtensionMethod, "extension"),
                .. method.Parameters.SelectMany(ParameterFacts),
                .. TypeParameterFacts(method.TypeParameters, isOverridable),
            ],
            _ => throw new NotSupportedException($"Cannot list {member}: it is a {member.Kind}."),
        };
        return [.. facts, If(isOverridable, "overridable"), .. UseRestrictions(member)];
    }

    private static IEnumerable<string?> UseRestrictions(ISymbol symbol) =>
    [
        If(!IsPublic(symbol), "!protected"),
        .. from attribute in symbol.GetAttributes()
           where attribute is { AttributeClass.Name: "ExperimentalAttribute" }
               or { AttributeClass.Name: "ObsoleteAttribute", ConstructorArguments: [_, { Value: true }] }
           select $"!{attribute.AttributeClass!.Name}",
    ];

    private static IEnumerable<string?> AccessorFacts(string keyword, IMethodSymbol? accessor, INamedTypeSymbol type) =>
        IsAccessible(accessor, type) ? [keyword, If(IsPublic(accessor!), $"public {keyword}")] : [];

    private static IEnumerable<string?> ParameterFacts(IParameterSymbol parameter) =>
    [
        $"#{parameter.Ordinal} {parameter.Name}",
        If(parameter.IsParams, "params"),
        parameter.HasExplicitDefaultValue ? $"#{parameter.Ordinal} = {Literal(parameter.ExplicitDefaultValue)}" : null,
    ];

    /// <summary>
    /// Describes type parameters. If <paramref name="isOverridable"/> is true, removing a constraint is also a breaking change, because an
    /// override can rely on it.
    /// </summary>
    private static IEnumerable<string?> TypeParameterFacts(IEnumerable<ITypeParameterSymbol> parameters, bool isOverridable)
    {
        foreach (ITypeParameterSymbol parameter in parameters)
        {
            string name = Name(parameter);
            yield return If(parameter.Variance != VarianceKind.None, $"{name} variance {parameter.Variance}");
            yield return If(parameter.AllowsRefLikeType, $"{name} allows ref struct");

            IEnumerable<string?> constraints =
            [
                If(parameter.HasReferenceTypeConstraint, "class"),
                If(parameter.HasValueTypeConstraint, "struct"),
                If(parameter.HasUnmanagedTypeConstraint, "unmanaged"),
                If(parameter.HasNotNullConstraint, "notnull"),
                If(parameter.HasConstructorConstraint, "new()"),
                .. parameter.ConstraintTypes.Select(Name),
            ];
            foreach (string constraint in constraints.OfType<string>())
            {
                yield return $"!where {name} : {constraint}";
                yield return If(isOverridable, $"where {name} : {constraint}");
            }
        }
    }

    private static string Signature(ISymbol member) => (member.IsStatic ? "static " : "") + member.Name + member switch
    {
        IMethodSymbol { MethodKind: MethodKind.Conversion } conversion =>
            $"({Parameters(conversion.Parameters)}) to {Name(conversion.ReturnType)}",
        IMethodSymbol { Arity: > 0 } generic =>
            $"<{string.Join(", ", generic.TypeParameters.Select(Name))}>({Parameters(generic.Parameters)})",
        IMethodSymbol method => $"({Parameters(method.Parameters)})",
        IPropertySymbol { IsIndexer: true } indexer => $"({Parameters(indexer.Parameters)})",
        _ => "",
    };

    private static string Parameters(IEnumerable<IParameterSymbol> parameters) =>
        string.Join(", ", parameters.Select(static parameter => Modifier(parameter.RefKind) + Name(parameter.Type)));

    private static string Modifier(RefKind kind) => kind switch
    {
        RefKind.None => "",
        RefKind.Ref => "ref ",
        RefKind.Out => "out ",
        RefKind.In => "in ",
        _ => "ref readonly ",
    };

    /// <summary>The fully qualified name. Type parameters are named by position, because renaming one breaks no caller.</summary>
    private static string Name(ITypeSymbol type) => string.Concat(type.ToDisplayParts(Format).Select(static part => part.Symbol switch
    {
        ITypeParameterSymbol { TypeParameterKind: TypeParameterKind.Method } parameter => $"M{parameter.Ordinal}",
        ITypeParameterSymbol parameter => $"T{parameter.Ordinal + Depth(parameter.ContainingType.ContainingType)}",
        _ => part.ToString(),
    }));

    private static int Depth(INamedTypeSymbol? outer) => outer is null ? 0 : outer.Arity + Depth(outer.ContainingType);

    private static string Literal(object? value) => value is null
        ? "default"
        : SymbolDisplay.FormatPrimitive(value, quoteStrings: true, useHexadecimalNumbers: false)!
            .Replace("|", @"\u007c", StringComparison.Ordinal);

    private static IEnumerable<INamedTypeSymbol> Bases(INamedTypeSymbol type)
    {
        for (INamedTypeSymbol? parent = type.BaseType; parent is not null; parent = parent.BaseType)
            yield return parent;
    }
}
