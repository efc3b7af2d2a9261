using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;

namespace Coordination.Frameworks.Tests.FencedWrites;

/// <summary>Creates the guide's tables and one account. It fails if it runs twice.</summary>
[DbContext(typeof(BankContext))]
[Migration("20260101000000_CreateBank")]
internal sealed class CreateBank : Migration
{
    protected override void Up(MigrationBuilder migrationBuilder) => migrationBuilder.Sql("""
        CREATE TABLE "Accounts" ("Id" integer PRIMARY KEY, "Balance" numeric NOT NULL, "FencingToken" bigint NOT NULL);
        CREATE TABLE "Outbox" ("Id" bigserial PRIMARY KEY, "Text" text NOT NULL, "FencingToken" bigint NOT NULL);
        INSERT INTO "Accounts" VALUES (1, 0, 0);
        """);
}
