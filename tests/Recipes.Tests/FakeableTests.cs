using System.Reflection;
using Coordination.Client;
using NSubstitute;

namespace Coordination.Recipes.Tests;

public sealed class FakeableTests
{
    private static readonly Assembly[] ProductAssemblies = [typeof(ICoordinationClient).Assembly, typeof(IDistributedLock).Assembly];

    public static TheoryData<Type> Interfaces =>
        [.. ProductAssemblies.SelectMany(static assembly => assembly.GetExportedTypes()).Where(static type => type.IsInterface).Select(Closed)];

    [Theory]
    [MemberData(nameof(Interfaces))]
    public void Each_interface_can_be_mocked_and_its_return_types_can_be_constructed(Type type)
    {
        object fake = Substitute.For([type], []);

        Assert.IsAssignableFrom(type, fake);
        Assert.All(type.GetMethods().SelectMany(static method => Parts(method.ReturnType)), static response => Assert.True(CanBeConstructed(response), response.Name));
    }

    private static Type Closed(Type type) => type.IsGenericTypeDefinition ? type.MakeGenericType(typeof(string)) : type;

    private static IEnumerable<Type> Parts(Type type) =>
        type.IsGenericType ? type.GetGenericArguments().SelectMany(Parts).Append(type) : [type];

    private static bool CanBeConstructed(Type type) =>
        !ProductAssemblies.Contains(type.Assembly) || type.IsGenericParameter || type.IsInterface || type.IsValueType
        || type.GetConstructors(BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance)
            .Any(constructor => constructor.IsPublic || (type.IsAbstract && constructor.IsFamily));
}
