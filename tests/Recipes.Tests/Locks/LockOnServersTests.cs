namespace Coordination.Recipes.Tests;

public sealed class LockOnEmbeddedServerTests() : LockContract(new EmbeddedFixture());

public sealed class LockWithStandardRequestsTests() : LockContract(new EmbeddedFixture(isStandard: true));
